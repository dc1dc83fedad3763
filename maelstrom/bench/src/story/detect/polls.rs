//! Polls that start at another offset than the client asked for. Only the messages show what it asked for.

use std::collections::BTreeSet;

use crate::edn::Value;
use crate::story::anomaly::View;
use crate::story::case::Case;
use crate::story::cause::{Cause, PollStart};

/// The fewest polls that show that a node always skips the requested offset, rather than that it lost one message.
const POLLS_MIN: usize = 2;

/// Looks at the polls of a key. `proof` has the operations that show the anomaly.
pub(super) fn causes(case: &Case<'_>, key: &Value, proof: &[usize]) -> Vec<Option<Cause>> {
    let views = View::of_key(case, key);
    let (sends, polls): (Vec<&View<'_>>, Vec<&View<'_>>) =
        views.iter().partition(|view| view.is_send);
    let send_at = |offset: i64| sends.iter().find(|send| send.range().0 == offset);
    let starts = polls.iter().filter_map(|poll| {
        let request = &case.table.rows[case.request(poll.operation)?];
        let asked = case
            .table
            .data(request)
            .get("offsets")?
            .get(key.as_str()?)?
            .as_i64()?;
        Some(PollStart {
            operation: poll.operation.index,
            key: key.clone(),
            asked,
            first: poll.range().0,
        })
    });
    let starts: Vec<PollStart> = starts.collect();

    let of_existing: Vec<&PollStart> = starts
        .iter()
        .filter(|poll| send_at(poll.asked).is_some())
        .collect();
    let skipped: BTreeSet<i64> = of_existing.iter().map(|poll| poll.asked).collect();
    let always_skips =
        skipped.len() >= POLLS_MIN && of_existing.iter().all(|poll| poll.first > poll.asked);
    let systematic = of_existing.first().filter(|_| always_skips);

    let accused = starts.iter().filter(|poll| proof.contains(&poll.operation));
    let single = accused.rev().find_map(|start| {
        let poll = start.clone();
        if poll.first < poll.asked {
            return Some(Cause::PollFromWrongOffset { poll });
        }
        let send = sends
            .iter()
            .find(|send| (poll.asked..poll.first).contains(&send.range().0))?;
        let operation = case.history.get(poll.operation)?;
        let (began, node) = (case.whole(operation).0.index, case.node(operation));
        if send.operation.index > began && case.node(send.operation) == node {
            return Some(Cause::PollOvertookSend {
                poll,
                send: send.operation.index,
            });
        }
        // The node had the message, unless it was killed since.
        let shown = polls.iter().rfind(|other| {
            other.operation.index < began
                && case.node(other.operation) == node
                && other.messages.contains(&send.messages[0])
        })?;
        let was_killed = case
            .last_kill(&node, shown.operation.time, operation.time)
            .is_some();
        (!was_killed).then_some(Cause::PollFromWrongOffset { poll })
    });
    vec![
        systematic.map(|&poll| Cause::PollsSkipRequestedOffset { poll: poll.clone() }),
        single,
    ]
}
