//! Finds nodes that stopped answering their clients.

use std::time::Duration;

use super::stats::NEVER_OK;
use crate::edn::Value;
use crate::history::{History, Kind, Operation, Process};
use crate::text::counted;
use crate::trace::{FaultInterval, fault_intervals};
use crate::workload::Settings;

/// The minimum number of unanswered requests needed to report a node as silent, if the run has no final phase.
const UNANSWERED_MIN: u64 = 3;

/// A node that stopped answering.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Silence {
    /// The index of the node.
    pub(crate) node: usize,
    /// The time of the node's last reply, or `None` if it never replied.
    since: Option<Duration>,
    /// The number of unanswered requests since the last reply.
    pub(crate) unanswered: u64,
    /// Whether any unanswered request belongs to the final phase, which starts after the cluster has had time to
    /// recover.
    is_final: bool,
}

/// Returns the nodes that had stopped answering by the end of a history. A node counts as silent if it left a request
/// of the final phase unanswered. Without a final phase, the node must have been silent for at least half of the run,
/// because shorter silences are expected under faults. Time during which a node was killed or paused does not count.
pub(crate) fn find(history: &History, settings: &Settings) -> Vec<Silence> {
    let new_silence = |node, since| Silence {
        node,
        since,
        unanswered: 0,
        is_final: false,
    };
    let faults = fault_intervals(history);
    let outages = |node: usize| outages(&faults, &settings.nodes[node]);
    let end = history.end();
    let nodes = 0..settings.nodes.len();
    let mut nodes: Vec<Silence> = nodes.map(|node| new_silence(node, None)).collect();
    for (invocation, completion) in history.pairs() {
        let Process::Client(process) = invocation.process else {
            continue;
        };
        let thread = process.checked_rem(settings.concurrency as u64);
        let node = (thread.unwrap_or(0) as usize).checked_rem(nodes.len());
        let node = node.map(|node| &mut nodes[node]);
        let Some(node) = node.filter(|_| !NEVER_OK.contains(&&*invocation.f)) else {
            continue;
        };
        let ended_at = completion.map_or(end, |completion| completion.time);
        match completion.filter(|completion| is_answered(completion)) {
            Some(answer) if node.since <= Some(answer.time) => {
                *node = new_silence(node.node, Some(answer.time));
            }
            Some(_) => {}
            None if outages(node.node)
                .any(|outage| outage.is_between(invocation.time, ended_at)) => {}
            None if node.since <= Some(invocation.time) => {
                node.unanswered += 1;
                node.is_final |= invocation.is_final();
            }
            None => {}
        }
    }
    let uptime_since = |node: usize, since: Duration| {
        let downtime = outages(node).map(|outage| outage.to.saturating_sub(outage.from.max(since)));
        end.saturating_sub(since + downtime.sum())
    };
    let has_final_phase = history.clients().any(Operation::is_final);
    nodes.retain(|node| match has_final_phase {
        true => node.is_final,
        false => {
            let silent_for = uptime_since(node.node, node.since.unwrap_or_default());
            let is_long = silent_for * 2 >= uptime_since(node.node, Duration::ZERO);
            is_long && node.unanswered >= UNANSWERED_MIN
        }
    });
    nodes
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
    let is_timeout = match completion.error.as_deref() {
        Some(Value::Str(text)) => text.ends_with("timed out waiting for a reply"),
        error => error.and_then(Value::as_keyword) == Some("net-timeout"),
    };
    completion.kind != Kind::Invoke && !is_timeout
}

impl Silence {
    /// Returns the warning text for this silence. `name` is the name of the node.
    pub(crate) fn describe(&self, name: &str) -> String {
        let requests = counted(self.unanswered as usize, "request");
        match self.since {
            None => format!("{name} never answered ({requests})"),
            Some(since) => {
                let since = since.as_secs_f64();
                format!("{name} has not answered since {since:.3} s ({requests})")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use eddy_judge::notation::history;

    use super::*;
    use crate::workload::GSet;

    fn silence_reports(text: &str) -> Vec<String> {
        let names = vec!["n0".to_owned(), "n1".to_owned()];
        let silent = find(&history(text), &Settings::new(&GSet, names.clone()));
        silent
            .iter()
            .map(|silence| silence.describe(&names[silence.node]))
            .collect()
    }

    const ANSWERED: &str = "0 invoke add 1\n1 invoke add 2\n0 ok add 1\n1 ok add 2\n";

    #[test]
    fn node_that_misses_the_final_phase_is_silent_since_its_last_answer() {
        let lost = "0 invoke add 3\n0 info add 3 :error :net-timeout\n";
        let read = "2 invoke read nil :final? true\n1 invoke read nil :final? true\n";
        let ends = "2 info read nil :error :net-timeout :final? true\n1 ok read [1 2] :final? true";
        assert_eq!(
            silence_reports(&[ANSWERED, lost, read, ends].concat()),
            ["n0 has not answered since 0.020 s (2 requests)"]
        );
        let answers = "2 ok read [1 2] :final? true\n1 ok read [1 2] :final? true";
        assert!(silence_reports(&[ANSWERED, lost, read, answers].concat()).is_empty());
    }

    #[test]
    fn without_a_final_phase_half_of_the_run_must_be_silent() {
        let lost = "0 invoke add 3\n0 info add 3 :error :net-timeout\n\
                    2 invoke add 4\n2 info add 4 :error :net-timeout\n\
                    4 invoke add 5\n4 info add 5 :error :net-timeout\n";
        assert_eq!(silence_reports(&[ANSWERED, lost].concat()).len(), 1);
        let long = "1 invoke add 6\n1 ok add 6\n".repeat(20);
        let late = "0 invoke add 7\n0 ok add 7\n";
        assert!(silence_reports(&[ANSWERED, &long, late, lost].concat()).is_empty());
    }

    #[test]
    fn node_is_not_silent_while_it_is_killed_or_paused() {
        let lost = "0 invoke add 3\n0 fail add 3 :error :net-timeout\n".repeat(9);
        for (fault, repair) in [("kill", "start"), ("pause", "resume")] {
            let entry = |f: &str, node: &str| {
                format!("nemesis info {f} nil\nnemesis info {f} {{\"{node}\" :done}}\n")
            };
            let run =
                |node: &str| [ANSWERED, &entry(fault, node), &lost, &entry(repair, node)].concat();
            assert!(silence_reports(&run("n0")).is_empty(), "{fault}");
            assert_eq!(
                silence_reports(&run("n1")).len(),
                1,
                "{fault} of another node"
            );
            assert_eq!(
                silence_reports(&(run("n0") + &lost)).len(),
                1,
                "after the {fault}"
            );
        }
    }

    #[test]
    fn error_is_an_answer() {
        let error =
            "0 invoke add 3\n0 info add 3 :error \"indeterminate: error 13: no\"\n".repeat(9);
        assert!(silence_reports(&error).is_empty());
        let silent = "0 invoke add 3\n0 fail add 3 :error :net-timeout\n".repeat(9);
        assert_eq!(silence_reports(&silent), ["n0 never answered (9 requests)"]);
    }
}
