//! Checks histories of Kafka-style logs, in which clients send messages and poll for them.

use super::check_result::{CheckResult, WithRemarks};
use super::{Options, unknown_operation_result};
use eddy_checkers::check::{Analysis, log};
use eddy_checkers::history::{History, Kind};

/// Checks the history. The checker assumes that the final polls in the history read every log
/// completely. An acknowledged message therefore counts as lost if no poll returned it.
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
    // Jepsen's checker sometimes deviates from Jepsen's own definitions of the anomalies.
    // `Rules::Definition` follows the definitions.
    let analysis = Box::new(log::check_with_rules(history, log::Rules::Definition));
    let errors = analysis.errors().keys().filter(|error| error.invalidates());
    let note = "the history was assumed to end with polls that read each log to its end, as in Jepsen; nothing else is wrong";
    // `Unseen` means that an acknowledged message never appeared in a poll. If that is the only
    // error, the verdict rests on the assumption about the final polls, so tell the user.
    if errors.eq([&log::ErrorType::Unseen]) {
        Box::new(WithRemarks(vec![note.to_owned()], analysis))
    } else {
        analysis
    }
}
