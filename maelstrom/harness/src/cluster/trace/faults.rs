//! Computes *fault intervals*. An interval lasts from the injection of a fault until the nemesis *repairs* the fault,
//! for example by healing a partition or restarting a node.
//!
//! [`Faults`] builds the intervals from the nemesis's entries in the history. It processes one entry at a time, so it
//! also works while a run is in progress. Other modules use the intervals, and do not parse these entries themselves.
//! The exception is [`connectivity`](mod@super::connectivity), which needs the exact state of every link.
//!
//! The nemesis records each action in two entries: a *request* followed by a *result*.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::edn::Value;
use crate::history::{History, Operation, Process};
use crate::tools::text::shortened;

/// The maximum length of `FaultInterval::place`, in characters.
const MAX_PLACE_CHARS: usize = 120;

/// The fault kinds with irregular operation names. For all other kinds, the operations are named `start-<name>` and
/// `stop-<name>`.
const IRREGULAR_KINDS: [FaultKind; 4] = [
    FaultKind {
        name: "kill",
        start: "kill",
        repair: "start",
    },
    FaultKind {
        name: "pause",
        start: "pause",
        repair: "resume",
    },
    FaultKind {
        name: "clock skew",
        start: "bump-clock",
        repair: "reset-clock",
    },
    FaultKind {
        name: "slow nodes",
        start: "slow",
        repair: "recover-speed",
    },
];

/// A kind of fault, with the operations (Jepsen's `:f`) that start and repair it.
struct FaultKind {
    name: &'static str,
    start: &'static str,
    repair: &'static str,
}

/// The built-in fault kinds and their colors in plots. Plot legends list the kinds in this order, followed by any
/// user-defined kinds.
pub const COLORS: [(&str, &str); 9] = [
    ("partition", "#E9DCA0"),
    ("kill", "#E9A4A0"),
    ("pause", "#A0B1E9"),
    ("loss", "#D9C2E9"),
    ("duplication", "#C2E9D5"),
    ("delays", "#E9CDA8"),
    ("latency spike", "#DCD6CC"),
    ("clock skew", "#B8E0E9"),
    ("slow nodes", "#CFDDA8"),
];

/// An interval during which a fault was active.
#[derive(Clone, Debug)]
pub struct FaultInterval {
    /// The kind of fault, such as `partition`.
    pub name: Cow<'static, str>,
    /// The history index of the entry that started the fault.
    pub index: usize,
    /// The history index of the entry that repaired the fault, or `None` if the fault is still active.
    pub repair: Option<usize>,
    /// The time at which the fault began.
    pub from: Duration,
    /// The time at which the fault was repaired. For a fault that was never repaired, this is the end of the history.
    pub to: Duration,
    /// The fault's effect as the history records it, such as `{"n1" :killed}`.
    pub(crate) effect: Value,
    /// The nodes that the fault affected directly. The list is empty if the fault affected the whole network.
    pub nodes: Vec<String>,
    /// For a partition, maps each node to the nodes that it could not receive messages from. Empty for other faults.
    pub blocked: BTreeMap<String, BTreeSet<String>>,
    /// A short description of where the fault occurred, such as `n1, n3` for two nodes or `n0, n1 | n2` for a
    /// partition.
    pub place: String,
}

impl FaultInterval {
    /// Returns the fault's name for display. It is `crash` for a node's own exit, which the history records as a kill.
    pub fn label(&self) -> &str {
        if self.is_crash() { "crash" } else { &self.name }
    }

    /// Returns what happened to a node of this kill, as the predicate of a sentence.
    pub(crate) fn kill_verb(&self) -> &'static str {
        if self.is_crash() {
            "crashed"
        } else {
            "was killed"
        }
    }

    fn is_crash(&self) -> bool {
        let mut states = self.effect.as_map().into_iter().flatten();
        states.any(|(_, state)| matches!(state, Value::Keyword(name) if &**name == "exited"))
    }

    /// Returns whether the fault was active at some point between `from` and `to`.
    pub(crate) fn overlaps(&self, from: Duration, to: Duration) -> bool {
        self.from <= to && from <= self.to
    }

    /// Returns whether the fault affected the node, one of its links, or the whole network.
    pub(crate) fn affects(&self, node: &str) -> bool {
        let affects_whole_network = self.nodes.is_empty() && self.blocked.is_empty();
        let contains_node = |senders: &BTreeSet<String>| senders.contains(node);
        affects_whole_network
            || self.nodes.iter().any(|name| name == node)
            || self.blocked.values().any(contains_node)
    }

    /// Returns whether the fault blocked messages between the two nodes in either direction.
    pub(crate) fn separates(&self, a: &str, b: &str) -> bool {
        self.blocks(a, b) || self.blocks(b, a)
    }

    /// Returns the two groups into which the fault split `nodes`, starting with that of the first node. Returns `None`
    /// unless it blocked exactly the messages between two groups, in both directions.
    pub(crate) fn sides(&self, nodes: &[String]) -> Option<[Vec<String>; 2]> {
        let is_far = |node: &String| self.separates(&nodes[0], node);
        let is_exact = nodes.iter().all(|to| {
            nodes
                .iter()
                .all(|from| self.blocks(from, to) == (is_far(from) != is_far(to)))
        });
        let (far, near): (Vec<_>, Vec<_>) = nodes.iter().cloned().partition(is_far);
        (is_exact && !far.is_empty()).then_some([near, far])
    }

    fn blocks(&self, from: &str, to: &str) -> bool {
        self.blocked
            .get(to)
            .is_some_and(|senders| senders.contains(from))
    }

    fn set_effect(&mut self, effect: &Value) {
        self.effect = effect.clone();
        self.blocked = blocked_senders(effect);
        if self.blocked.is_empty() {
            self.nodes = affected_nodes(effect);
            self.place = node_list(&self.nodes);
        } else {
            self.nodes = sorted_names(self.blocked.keys());
            self.place = describe_partition(&self.blocked);
        }
    }
}

/// The faults of a run so far.
#[derive(Clone, Debug, Default)]
pub struct Faults {
    /// The intervals that may still change, because their fault is still active or was only just repaired.
    changeable: Vec<FaultInterval>,
    /// The intervals that can no longer change. Keeping them out of `changeable` keeps that list short, so processing
    /// an entry does not get slower as the run goes on.
    finalized: Vec<FaultInterval>,
    /// The operation name (`:f`) and history index of the request that is waiting for its result, if any.
    pending_request: Option<(String, usize)>,
    /// For each fault kind, the number of starts minus the number of repairs.
    active_counts: BTreeMap<String, usize>,
}

impl Faults {
    /// Processes a history entry. Entries that are not from the nemesis are ignored.
    pub fn observe(&mut self, entry: &Operation) {
        if entry.process != Process::Nemesis {
            return;
        }
        let request = self.pending_request.take().filter(|(f, _)| *f == entry.f);
        let request_index = request.map(|(_, index)| index);
        if request_index.is_none() {
            self.pending_request = Some((entry.f.to_string(), entry.index));
            let repaired = self
                .changeable
                .extract_if(.., |fault| fault.repair.is_some());
            self.finalized.extend(repaired);
        }
        if let Some(name) = fault_started_by(&entry.f) {
            self.begin_fault(name.into(), entry, request_index.is_some());
        } else if let Some(name) = fault_repaired_by(&entry.f) {
            self.end_fault(&name, entry, request_index);
        }
    }

    fn begin_fault(&mut self, name: Cow<'static, str>, entry: &Operation, is_result: bool) {
        if !is_result {
            *self.active_counts.entry(name.to_string()).or_default() += 1;
            self.changeable.push(FaultInterval {
                name,
                index: entry.index,
                repair: None,
                from: entry.time,
                to: Duration::MAX,
                effect: Value::Nil,
                nodes: Vec::new(),
                blocked: BTreeMap::new(),
                place: String::new(),
            });
        }
        if let Some(latest_fault) = self.changeable.last_mut() {
            latest_fault.set_effect(&entry.value);
        }
        // A node that is killed is no longer paused.
        if entry.f == "kill" {
            self.end_for_nodes("pause", &affected_nodes(&entry.value), entry);
        }
    }

    /// Processes an entry that repairs a fault of kind `name`. If `entry` is a result, `request_index` is the index of
    /// the matching request. If `entry` is itself the request, `request_index` is `None`.
    fn end_fault(&mut self, name: &str, entry: &Operation, request_index: Option<usize>) {
        // Kills and pauses end separately for each node, because one node can be restarted or resumed while others are
        // still stopped.
        let is_active_kill_or_pause = |fault: &FaultInterval| {
            let stops_nodes = ["kill", "pause"].contains(&name) && !fault.nodes.is_empty();
            fault.name == name && fault.repair.is_none() && stops_nodes
        };
        if self.changeable.iter().any(is_active_kill_or_pause) {
            return self.end_for_nodes(name, &affected_nodes(&entry.value), entry);
        }
        if request_index.is_none() {
            // A repair entry does not say which fault it repairs. If several faults of one kind overlap, they all end
            // at the last repair.
            let active_count = self.active_counts.entry(name.to_owned()).or_default();
            *active_count = active_count.saturating_sub(1);
            if *active_count > 0 {
                return;
            }
        }
        // This code runs twice per repair. The request entry gives the active faults a provisional end time, and the
        // result entry then replaces it with the final end time.
        let faults = self
            .changeable
            .iter_mut()
            .filter(|fault| fault.name == name);
        for fault in faults.filter(|fault| fault.repair == request_index) {
            fault.repair = Some(entry.index);
            fault.to = entry.time;
        }
    }

    /// Ends the active faults of kind `name` on the given nodes. If a fault also affects other nodes, its interval is
    /// split in two, and the part for those other nodes stays active.
    fn end_for_nodes(&mut self, name: &str, nodes: &[String], entry: &Operation) {
        let mut ended_intervals = Vec::new();
        self.changeable.retain_mut(|fault| {
            let repaired: Vec<String> = fault
                .nodes
                .iter()
                .filter(|node| nodes.contains(node))
                .cloned()
                .collect();
            if fault.name != name || fault.repair.is_some() || repaired.is_empty() {
                return true;
            }
            fault.nodes.retain(|node| !nodes.contains(node));
            fault.place = node_list(&fault.nodes);
            ended_intervals.push(FaultInterval {
                repair: Some(entry.index),
                to: entry.time,
                place: node_list(&repaired),
                nodes: repaired,
                ..fault.clone()
            });
            !fault.nodes.is_empty()
        });
        self.changeable.extend(ended_intervals);
    }

    /// Returns the active faults.
    pub fn in_force(&self) -> impl Iterator<Item = &FaultInterval> {
        self.changeable
            .iter()
            .filter(|fault| fault.repair.is_none())
    }

    /// Returns all intervals so far, sorted by kind and then by time. If a fault is still active, its interval ends at
    /// `end`.
    pub fn intervals(mut self, end: Duration) -> Vec<FaultInterval> {
        self.finalized.append(&mut self.changeable);
        for fault in &mut self.finalized {
            fault.to = fault.to.min(end.max(fault.from));
        }
        self.finalized.sort_by_key(|fault| {
            let rank = COLORS.iter().position(|(name, _)| *name == fault.name);
            (rank.unwrap_or(COLORS.len()), fault.index, fault.to)
        });
        self.finalized
    }
}

/// Returns the fault intervals of a history, sorted by kind and then by time.
pub fn fault_intervals(history: &History) -> Vec<FaultInterval> {
    let mut faults = Faults::default();
    for entry in history.iter() {
        faults.observe(entry);
    }
    let end = history.end();
    faults.intervals(end)
}

/// Returns the name of the fault that the operation `f` starts, if any.
fn fault_started_by(f: &str) -> Option<String> {
    match IRREGULAR_KINDS.iter().find(|kind| kind.start == f) {
        Some(kind) => Some(kind.name.to_owned()),
        None => Some(f.strip_prefix("start-")?.replace('-', " ")),
    }
}

/// Returns the name of the fault that the operation `f` repairs, if any.
fn fault_repaired_by(f: &str) -> Option<String> {
    match IRREGULAR_KINDS.iter().find(|kind| kind.repair == f) {
        Some(kind) => Some(kind.name.to_owned()),
        None => Some(f.strip_prefix("stop-")?.replace('-', " ")),
    }
}

/// Returns the nodes that a fault affects. `record` is the value of the fault's history entry. That value maps each
/// node to its new state, as in `{"n1" :killed}`.
fn affected_nodes(record: &Value) -> Vec<String> {
    let names: Vec<String> = record
        .as_map()
        .into_iter()
        .flatten()
        .filter_map(|(node, _)| node_name(node))
        .collect();
    sorted_names(&names)
}

fn node_list(nodes: &[String]) -> String {
    shortened(&nodes.join(", "), MAX_PLACE_CHARS)
}

/// Maps each node to the nodes that it cannot receive messages from. `record` is the value of a partition's history
/// entry, such as `[:isolated {"n1" #{"n2"}}]`.
fn blocked_senders(record: &Value) -> BTreeMap<String, BTreeSet<String>> {
    let isolated = record
        .as_seq()
        .and_then(|record| record.last()?.as_map())
        .into_iter()
        .flatten();
    isolated
        .filter_map(|(receiver, senders)| {
            let senders: BTreeSet<String> = match senders {
                Value::Set(senders) => senders.iter().filter_map(node_name).collect(),
                other => other.as_seq()?.iter().filter_map(node_name).collect(),
            };
            let receiver = node_name(receiver)?;
            (!senders.is_empty()).then_some((receiver, senders))
        })
        .collect()
}

fn node_name(value: &Value) -> Option<String> {
    value.as_str().map(str::to_owned)
}

/// Returns the names in natural order, so that `n10` comes after `n9`.
fn sorted_names<'a>(names: impl IntoIterator<Item = &'a String>) -> Vec<String> {
    let mut names: Vec<String> = names.into_iter().cloned().collect();
    names.sort_by_key(|name| (name.len(), name.clone()));
    names
}

/// Describes a partition. If two groups of nodes are cut off from each other, the description has the form
/// `n2 | n0, n1`. For any other partition, it has the form `n1 without n2`, which means that n1 cannot receive messages
/// from n2. Nodes that are cut off from the same senders are listed together.
fn describe_partition(blocked: &BTreeMap<String, BTreeSet<String>>) -> String {
    let mut groups: BTreeMap<Vec<String>, Vec<String>> = BTreeMap::new();
    for (receiver, senders) in blocked {
        let group = groups.entry(sorted_names(senders)).or_default();
        group.push(receiver.clone());
    }
    let groups: Vec<_> = groups
        .iter()
        .map(|(senders, receivers)| (senders, sorted_names(receivers)))
        .collect();
    let text = match &groups[..] {
        [(senders_a, group_a), (senders_b, group_b)]
            if **senders_a == *group_b && *group_a == **senders_b =>
        {
            let (smaller, larger) = if group_a.len() <= group_b.len() {
                (group_a, group_b)
            } else {
                (group_b, group_a)
            };
            format!("{} | {}", smaller.join(", "), larger.join(", "))
        }
        groups => {
            let groups = groups.iter().map(|(senders, receivers)| {
                format!("{} without {}", receivers.join(", "), senders.join(", "))
            });
            groups.collect::<Vec<_>>().join("; ")
        }
    };
    shortened(&text, MAX_PLACE_CHARS)
}

#[cfg(test)]
mod tests {
    use super::*;
    use eddy_checkers::notation::history;

    #[test]
    fn partition_description_lists_both_sides() {
        let history = history(
            "nemesis info start-partition :one
             nemesis info start-partition [:isolated {\"n0\" #{\"n2\"}, \"n1\" #{\"n2\"}, \"n2\" #{\"n1\" \"n0\"}}]",
        );
        let partition = &fault_intervals(&history)[0];
        assert_eq!(
            (partition.nodes.len(), &*partition.place),
            (3, "n2 | n0, n1")
        );
        assert!(partition.separates("n0", "n2") && !partition.separates("n0", "n1"));
        let sides = |nodes: [&str; 3]| partition.sides(&nodes.map(str::to_owned));
        assert_eq!(
            sides(["n1", "n2", "n0"]).unwrap(),
            [vec!["n1", "n0"], vec!["n2"]]
        );
        assert_eq!(
            sides(["n1", "lin-kv", "n2"]),
            None,
            "a service reaches both sides"
        );
    }

    #[test]
    fn fault_lasts_from_start_request_to_repair_result() {
        let history = history(
            "nemesis info start-partition :one
             nemesis info start-partition [:isolated {\"n1\" #{\"n2\"}}]
             nemesis info kill :one
             nemesis info kill {\"n1\" :killed}
             nemesis info stop-partition nil
             nemesis info stop-partition :network-healed
             nemesis info stop-partition nil
             nemesis info start-partition :majority
             nemesis info start-disk-full nil
             nemesis info stop-disk-full nil
             0 invoke read nil",
        );
        // The entries are 10 ms apart.
        let intervals = fault_intervals(&history);
        let summaries: Vec<_> = intervals
            .iter()
            .map(|i| format!("{} {:?} {:?}", i.name, i.from, i.to))
            .collect();
        assert_eq!(
            summaries,
            [
                "partition 0ns 50ms",
                "partition 70ms 100ms",
                "kill 20ms 100ms",
                "disk full 80ms 90ms",
            ]
        );
        assert_eq!(intervals[0].place, "n1 without n2");
        assert_eq!(
            (&*intervals[2].place, &intervals[2].nodes[..]),
            ("n1", &["n1".to_owned()][..])
        );
    }

    #[test]
    fn repaired_faults_do_not_stay_in_the_changeable_list() {
        let round = "nemesis info start-partition :one
                     nemesis info start-partition [:isolated {}]
                     nemesis info stop-partition nil
                     nemesis info stop-partition :network-healed";
        let history = history(&[round; 100].join("\n"));
        let mut faults = Faults::default();
        for entry in history.iter() {
            faults.observe(entry);
            assert!(faults.changeable.len() <= 1);
        }
        let intervals = faults.intervals(history.end());
        let repairs: Vec<_> = intervals.iter().map(|fault| fault.repair).collect();
        // The last of a round's four entries is the result of `stop-partition`.
        let expected_repairs: Vec<_> = (0..100).map(|round| Some(4 * round + 3)).collect();
        assert_eq!(repairs, expected_repairs);
    }

    #[test]
    fn nodes_killed_at_different_times_get_separate_intervals() {
        let history = history(
            "nemesis info kill :by-hand
             nemesis info kill {\"n1\" :killed}
             nemesis info kill :by-hand
             nemesis info kill {\"n2\" :killed, \"n3\" :killed}
             nemesis info start {\"n1\" :started}
             nemesis info start {\"n2\" :started, \"n3\" :started}
             0 invoke read nil",
        );
        // The entries are 10 ms apart.
        let summaries: Vec<_> = fault_intervals(&history)
            .iter()
            .map(|i| format!("{} {:?} {:?}", i.place, i.from, i.to))
            .collect();
        assert_eq!(summaries, ["n1 0ns 40ms", "n2, n3 20ms 50ms"]);
    }
}
