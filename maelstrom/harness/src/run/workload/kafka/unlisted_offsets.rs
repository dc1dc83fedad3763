//! Detects a cluster in which no `list_committed_offsets` request succeeds. Clients send that request during
//! an `assign` operation. The checker only requires that one `assign` succeeds, and those of the final phase always do,
//! because they send nothing.

use super::SEEK_TO_BEGINNING;
use crate::history::{Kind, Operation};
use crate::run::check::silence::is_timeout;
use crate::run::observer::{Event, Observer};
use crate::run::warning::{Warning, WarningKind, short_excerpt};
use crate::run::workload::{Audit, CompletedRun};

/// The fewest failed requests that prove the bug. One or two can time out while a slow node starts.
const MIN_REQUESTS: usize = 3;

#[derive(Default)]
pub(super) struct UnlistedOffsets {
    /// Whether a user or a schedule has intervened, for example by holding a message back.
    has_seen_command: bool,
}

impl Observer for UnlistedOffsets {
    fn observe(&mut self, event: Event<'_>) {
        self.has_seen_command |= matches!(event, Event::Command { .. });
    }
}

impl Audit for UnlistedOffsets {
    fn violations(&self, run: &CompletedRun<'_>) -> Vec<Warning> {
        // If sends or polls never succeed either, the run is already invalid, and they are the larger problem.
        let never_succeeds = |f: &str| {
            let mut entries = run.history.clients().filter(|op| op.f == f).peekable();
            entries.peek().is_some() && entries.all(|op| op.kind != Kind::Ok)
        };
        if self.has_seen_command
            || !run.faults.is_empty()
            || ["send", "poll"].into_iter().any(never_succeeds)
        {
            return Vec::new();
        }
        let problems: Option<Vec<String>> = run
            .history
            .pairs()
            .filter(|(invocation, _)| requests_listing(invocation))
            .filter_map(|(_, completion)| completion)
            .map(describe_failure)
            .collect();
        let Some(problems) = problems.filter(|problems| problems.len() >= MIN_REQUESTS) else {
            return Vec::new();
        };
        let first = format!(
            "none of the {} list_committed_offsets requests succeeded, although there was no fault. The first {}",
            problems.len(),
            problems[0]
        );
        vec![Warning::of_cluster(WarningKind::UnlistedOffsets, 1, first)]
    }
}

fn requests_listing(invocation: &Operation) -> bool {
    &*invocation.f == "assign"
        && invocation
            .extra
            .iter()
            .all(|(name, _)| name != SEEK_TO_BEGINNING)
}

/// Returns `None` for a success.
fn describe_failure(completion: &Operation) -> Option<String> {
    let error = completion.error.as_ref()?;
    Some(if is_timeout(completion) {
        "timed out".to_owned()
    } else {
        format!("failed with {}", short_excerpt(&error.to_prose()))
    })
}
