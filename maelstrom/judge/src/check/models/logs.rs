//! Checks histories of Kafka-style logs, in which clients send messages and poll for them.
//!
//! A **log** is valid if all of the following hold. Violations have the names of the kafka anomalies.
//!
//! - Each offset of a key holds one message, and each message has one offset. Offsets may have gaps.
//! - The operations have an order that respects real time, in which every polled message was sent by an earlier
//!   operation that did not fail.
//! - A send gets a higher offset than the acknowledged earlier sends of its process to that key. Sends of different
//!   processes may get their offsets in any order.
//! - A process polls each key in order, without skipping a message. It may continue anywhere after `crash`,
//!   `subscribe`, or an `assign` that omits the key or has `:seek-to-beginning? true`.
//! - Some poll returns each acknowledged message. The history must therefore end with polls that read everything. A
//!   note says when this is the only anomaly.
//! - A process that last sought to the beginning, and ends with three empty polls, has reached every message that was
//!   acknowledged before it sought.
//!
//! Maelstrom's checker differs in a few cases. It misses a skip across an empty poll, rejects an indeterminate send
//! that takes effect late, and has no verdict if a poll returns a message that nobody sent.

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
    let has_success = history
        .clients()
        .any(|operation| operation.kind == Kind::Ok && is_send_poll_or_txn(&operation.f));
    if !has_success {
        return Box::new(CheckResult::unknown(
            "no send or poll succeeded, so nothing was tested",
        ));
    }
    // Jepsen's checker sometimes deviates from Jepsen's own definitions of the anomalies.
    // `Variant::Definition` follows the definitions.
    let analysis = Box::new(log::check_with_rules(history, log::Variant::Definition));
    let errors = analysis.errors().keys().filter(|error| error.invalidates());
    let note = "the history was assumed to end with polls that read each log to its end, as in Jepsen; nothing else is wrong";
    // `Unseen` means that an acknowledged message never appeared in a poll. If that is the only
    // error, the verdict rests on the assumption about the final polls, so tell the user.
    if errors.eq([&log::ErrorType::Unseen]) {
        Box::new(WithRemarks::new(vec![note.to_owned()], analysis))
    } else {
        analysis
    }
}
