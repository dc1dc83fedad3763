//! Finds *silent* nodes: nodes that stopped answering their clients.
//!
//! Some runs end with a *final phase*, in which clients read the state after all faults have ended.

use std::time::Duration;

use super::stats::NEVER_OK;
use super::stored_timeouts::is_untyped_timeout;
use crate::cluster::trace::{FaultInterval, fault_intervals};
use crate::edn::Value;
use crate::history::{History, Kind, Operation, Process};
use crate::run::workload::Settings;
use crate::tools::text::counted;

/// In a run without a final phase, a node counts as silent only after this many unanswered requests.
const MIN_UNANSWERED: u64 = 3;

/// Some workloads record every failure as an exception. Maelstrom marks a timeout with this `:type` in the exception's
/// `:data`.
pub(crate) const TIMEOUT_EXCEPTION_TYPE: &str = "maelstrom.client/timeout";

/// A record of a node that stopped answering.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Silence {
    /// The index of the node.
    pub(crate) node: usize,
    /// The time of the node's last reply, or `None` if it never replied.
    last_reply_at: Option<Duration>,
    /// The time at which the first unanswered request since that reply was sent.
    pub(crate) since: Option<Duration>,
    /// The number of unanswered requests since the last reply.
    pub(crate) unanswered_count: u64,
    /// Whether any unanswered request was sent in the final phase. That phase starts only after the cluster has had
    /// time to recover.
    includes_final_phase: bool,
}

/// Returns the nodes that had stopped answering by the end of a history, the earliest first.
///
/// In a run with a final phase, a node counts as silent if it failed to answer a request in that phase. In any other
/// run, the silence must last for at least half of the run, because shorter silences are expected under faults. Periods
/// in which the node was killed or paused are ignored.
pub(crate) fn find(history: &History, settings: &Settings) -> Vec<Silence> {
    let faults = fault_intervals(history);
    let outages = |node: usize| outages(&faults, &settings.nodes[node]);
    let end = history.end();
    let mut silences: Vec<Silence> = (0..settings.nodes.len())
        .map(|node| Silence::new(node, None))
        .collect();
    for (invocation, completion) in history.pairs() {
        let Process::Client(process) = invocation.process else {
            continue;
        };
        let thread = process.checked_rem(settings.concurrency as u64);
        let node = (thread.unwrap_or(0) as usize).checked_rem(silences.len());
        let Some(silence) = node.map(|node| &mut silences[node]) else {
            continue;
        };
        // Skip operations that by design never succeed, such as `crash`.
        if NEVER_OK.contains(&&*invocation.f) {
            continue;
        }
        if let Some(answer) = completion
            && is_answered(answer)
        {
            silence.record_reply(answer.time);
            continue;
        }
        let ended_at = completion.map_or(end, |completion| completion.time);
        let was_down =
            outages(silence.node).any(|outage| outage.overlaps(invocation.time, ended_at));
        if !was_down {
            silence.record_unanswered(invocation);
        }
    }
    let uptime_since = |node: usize, since: Duration| {
        let downtime = outages(node).map(|outage| outage.to.saturating_sub(outage.from.max(since)));
        end.saturating_sub(since + downtime.sum())
    };
    let has_final_phase = history.clients().any(Operation::is_final);
    silences.retain(|silence| {
        if has_final_phase {
            silence.includes_final_phase
        } else {
            let silent_for = uptime_since(silence.node, silence.last_reply_at.unwrap_or_default());
            let is_long = silent_for * 2 >= uptime_since(silence.node, Duration::ZERO);
            is_long && silence.unanswered_count >= MIN_UNANSWERED
        }
    });
    silences.sort_by_key(|silence| silence.since);
    silences
}

/// Returns the intervals during which a node was killed or paused.
fn outages<'a>(
    faults: &'a [FaultInterval],
    node: &'a str,
) -> impl Iterator<Item = &'a FaultInterval> {
    faults.iter().filter(move |fault| {
        matches!(&*fault.name, "kill" | "pause") && fault.nodes.iter().any(|name| name == node)
    })
}

/// Returns whether the node replied to an operation. An error reply counts as a reply.
pub(crate) fn is_answered(completion: &Operation) -> bool {
    completion.kind != Kind::Invoke && !is_timeout(completion)
}

/// Returns whether an operation ended because its client stopped waiting.
pub(crate) fn is_timeout(completion: &Operation) -> bool {
    let error = completion.error.as_deref();
    let exception_type = completion
        .exception
        .as_ref()
        .and_then(|exception| exception.get("data")?.get("type"));
    error.and_then(Value::as_keyword) == Some("net-timeout")
        || exception_type.and_then(Value::as_keyword) == Some(TIMEOUT_EXCEPTION_TYPE)
        || is_untyped_timeout(completion)
}

impl Silence {
    fn new(node: usize, last_reply_at: Option<Duration>) -> Silence {
        Silence {
            node,
            last_reply_at,
            since: None,
            unanswered_count: 0,
            includes_final_phase: false,
        }
    }

    fn has_replied_after(&self, time: Duration) -> bool {
        self.last_reply_at
            .is_some_and(|replied_at| replied_at > time)
    }

    /// Starts the count again, unless a later reply is already known.
    fn record_reply(&mut self, at: Duration) {
        if !self.has_replied_after(at) {
            *self = Silence::new(self.node, Some(at));
        }
    }

    /// Counts an unanswered request, unless the node has replied since it was sent.
    fn record_unanswered(&mut self, invocation: &Operation) {
        if self.has_replied_after(invocation.time) {
            return;
        }
        self.since.get_or_insert(invocation.time);
        self.unanswered_count += 1;
        self.includes_final_phase |= invocation.is_final();
    }

    /// Returns the warning text for this silence. `name` is the name of the node.
    pub(crate) fn describe(&self, name: &str) -> String {
        let requests = counted(self.unanswered_count as usize, "request");
        let since = self.since.unwrap_or_default().as_secs_f64();
        format!(
            "{name} did not answer in time from {since:.3} s to the end of the history ({requests})"
        )
    }
}

#[cfg(test)]
mod tests {
    use eddy_checkers::notation::history;

    use super::*;
    use crate::run::workload::GSet;

    fn silence_reports(text: &str) -> Vec<String> {
        let names = vec!["n0".to_owned(), "n1".to_owned()];
        let silences = find(&history(text), &Settings::new(&GSet, names.clone()));
        silences
            .iter()
            .map(|silence| silence.describe(&names[silence.node]))
            .collect()
    }

    const ANSWERED_ADDS: &str = "0 invoke add 1\n1 invoke add 2\n0 ok add 1\n1 ok add 2\n";

    #[test]
    fn unanswered_final_read_marks_node_as_silent() {
        let timeouts = "0 invoke add 3\n0 info add 3 :error :net-timeout\n";
        let read = "2 invoke read nil :final? true\n1 invoke read nil :final? true\n";
        let completions =
            "2 info read nil :error :net-timeout :final? true\n1 ok read [1 2] :final? true";
        assert_eq!(
            silence_reports(&[ANSWERED_ADDS, timeouts, read, completions].concat()),
            ["n0 did not answer in time from 0.040 s to the end of the history (2 requests)"]
        );
        let answers = "2 ok read [1 2] :final? true\n1 ok read [1 2] :final? true";
        assert!(silence_reports(&[ANSWERED_ADDS, timeouts, read, answers].concat()).is_empty());
    }

    #[test]
    fn silence_must_last_half_the_run_if_there_is_no_final_phase() {
        let timeouts = "0 invoke add 3\n0 info add 3 :error :net-timeout\n\
                    2 invoke add 4\n2 info add 4 :error :net-timeout\n\
                    4 invoke add 5\n4 info add 5 :error :net-timeout\n";
        assert_eq!(
            silence_reports(&[ANSWERED_ADDS, timeouts].concat()).len(),
            1
        );
        let other_node_ops = "1 invoke add 6\n1 ok add 6\n".repeat(20);
        let late_success = "0 invoke add 7\n0 ok add 7\n";
        assert!(
            silence_reports(&[ANSWERED_ADDS, &other_node_ops, late_success, timeouts].concat())
                .is_empty()
        );
    }

    #[test]
    fn killed_or_paused_node_is_not_silent() {
        let timeouts = "0 invoke add 3\n0 fail add 3 :error :net-timeout\n".repeat(9);
        for (fault, repair) in [("kill", "start"), ("pause", "resume")] {
            let nemesis_entries = |f: &str, node: &str| {
                format!("nemesis info {f} nil\nnemesis info {f} {{\"{node}\" :done}}\n")
            };
            let history_with_fault_on = |node: &str| {
                [
                    ANSWERED_ADDS,
                    &nemesis_entries(fault, node),
                    &timeouts,
                    &nemesis_entries(repair, node),
                ]
                .concat()
            };
            assert!(
                silence_reports(&history_with_fault_on("n0")).is_empty(),
                "{fault}"
            );
            assert_eq!(
                silence_reports(&history_with_fault_on("n1")).len(),
                1,
                "{fault} of another node"
            );
            assert_eq!(
                silence_reports(&(history_with_fault_on("n0") + &timeouts)).len(),
                1,
                "after the {fault}"
            );
        }
    }

    #[test]
    fn timeout_exception_is_recognized_by_its_type() {
        for (fields, expected) in [
            (
                ":error \"other words\" :exception {:data {:type :maelstrom.client/timeout}}",
                true,
            ),
            (
                ":error \"indeterminate: error 0: timed out waiting for a reply\"",
                false,
            ),
            // Earlier releases stored no type.
            (
                ":error \"indeterminate: timed out waiting for a reply\"",
                true,
            ),
        ] {
            let history = history(&format!("0 invoke add 3\n0 info add 3 {fields}"));
            assert_eq!(history.iter().any(is_timeout), expected, "{fields}");
        }
    }

    #[test]
    fn error_reply_is_not_silence() {
        let error =
            "0 invoke add 3\n0 info add 3 :error \"indeterminate: error 13: no\"\n".repeat(9);
        assert!(silence_reports(&error).is_empty());
        let timeouts = "0 invoke add 3\n0 fail add 3 :error :net-timeout\n".repeat(9);
        assert_eq!(
            silence_reports(&timeouts),
            ["n0 did not answer in time from 0.000 s to the end of the history (9 requests)"]
        );
    }
}
