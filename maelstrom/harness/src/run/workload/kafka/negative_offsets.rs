//! Detects sends that were acknowledged with a negative offset. The schema allows any integer, but no poll can ask for
//! such a message, and the checker gives no verdict.

use crate::history::Kind;
use crate::run::observer::Observer;
use crate::run::warning::{Subject, Warning, WarningKind};
use crate::run::workload::{Audit, CompletedRun};

pub(super) struct NegativeOffsets;

impl Observer for NegativeOffsets {}

impl Audit for NegativeOffsets {
    fn violations(&self, run: &CompletedRun<'_>) -> Vec<Warning> {
        let operations = run.history.clients();
        let sends = operations.filter(|op| op.kind == Kind::Ok && op.f == "send");
        sends
            .filter_map(|send| {
                let offset = run.workload.effects(send).first()?.offset?;
                (offset < 0).then(|| {
                    let first = format!(
                        "{} got a send_ok with offset {offset}, but an offset must not be negative",
                        run.cite(send)
                    );
                    Warning::of_cluster(WarningKind::UnusableReplies, 1, first)
                        .about(Subject::of_operations([send]))
                })
            })
            .collect()
    }
}
