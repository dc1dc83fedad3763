//! Checks Kafka-style logs.

use super::check_result::{CheckResult, WithRemarks};
use super::{Options, unknown_operation_result};
use crate::check::{Analysis, log};
use crate::history::{History, Kind};

/// Checks a log history. A message that no poll returned counts as lost, on the assumption that the
/// final polls read every log to its end.
pub(super) fn check(history: &History, _: &Options<'_>) -> Box<dyn Analysis> {
    let is_send_poll_or_txn = |f: &str| ["send", "poll", "txn"].contains(&f);
    let is_known = |f: &str| {
        is_send_poll_or_txn(f)
            || ["assign", "subscribe", "crash"].contains(&f)
            || f.starts_with("debug")
    };
    if let Some(operation) = history.clients().find(|operation| !is_known(&operation.f)) {
        return Box::new(unknown_operation_result(
            operation.index,
            &operation.f,
            "log",
            &["send", "poll", "assign"],
        ));
    }
    if !(history.clients())
        .any(|operation| operation.kind == Kind::Ok && is_send_poll_or_txn(&operation.f))
    {
        return Box::new(CheckResult::unknown(
            "no send or poll succeeded, so nothing was tested",
        ));
    }
    let analysis = Box::new(log::check_with_rules(history, log::Rules::Definition));
    let errors = analysis.errors().keys().filter(|error| error.invalidates());
    let note = "the history was assumed to end with polls that read each log to its end, as in Jepsen; nothing else is wrong";
    // Mention the assumption about the final polls if it is the only reason for an invalid verdict.
    if errors.eq([&log::ErrorType::Unseen]) {
        Box::new(WithRemarks(vec![note.to_owned()], analysis))
    } else {
        analysis
    }
}
