//! Checks two safety properties of consensus: each term has at most one leader, and a committed entry never changes.
//! Nodes print their states to stderr as JSON, and the check reads those reports.
//!
//! The comparison of logs follows these rules:
//!
//! - `before` and `committed` count entries. If a log is cut short without `before`, nothing is compared.
//! - An entry without a `term` must look the same in every report.
//! - The top-level `term` says that the nodes share one log. Without it, each node is compared only with its own
//!   earlier reports.
//! - Entries with the same `term` are compared in every field that both have, except booleans and nulls. A difference
//!   proves a bug if the field is named `op`, `operation`, `cmd`, `command`, `request`, `txn`, `entry`, `key`, `value`,
//!   `data`, `body`, `payload`, `msg`, `message`, `hash` or `digest`, in any case. Another field may describe the node,
//!   so a difference in it is only a warning.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde_json::Value as Json;

use crate::cluster::trace::{LEADER_ROLES, StateLog};
use crate::run::observer::{Event, Observer};
use crate::run::warning::{Subject, Warning, WarningKind, format_seconds, short_excerpt};
use crate::run::workload::{Audit, CompletedRun};

/// The fields of a log entry that hold its command or a part of it. Any other field may describe the node instead, like
/// the time at which the node received the entry.
const COMMAND_FIELDS: [&str; 16] = [
    "body",
    "cmd",
    "command",
    "data",
    "digest",
    "entry",
    "hash",
    "key",
    "message",
    "msg",
    "op",
    "operation",
    "payload",
    "request",
    "txn",
    "value",
];

/// A log entry that `node` reported as committed at time `at`.
#[derive(Clone)]
struct CommittedEntry {
    at: Duration,
    node: usize,
    entry: Json,
}

/// The differences in one field of the entries that were reported as committed.
struct Differences {
    indices: BTreeSet<u64>,
    first: Difference,
}

/// Two entries that were both reported as committed at `index`.
struct Difference {
    index: u64,
    old: CommittedEntry,
    new: CommittedEntry,
}

/// Two state reports that contradict each other.
pub(crate) struct Conflict {
    pub warning: Warning,
    /// The reports in chronological order.
    pub reports: [Report; 2],
}

/// What a node reported at some time.
pub(crate) struct Report {
    pub at: Duration,
    /// The index of the node.
    pub node: usize,
    /// A phrase that completes "reported", such as `that it leads term 2`.
    pub content: String,
}

/// Returns the conflict behind the first warning of this audit that proves a bug.
pub(crate) fn find_conflict(states: &StateLog, nodes: &[String]) -> Option<Conflict> {
    let mut consensus = Consensus::default();
    for state in states.states() {
        let at = Duration::from_micros(state.at_us.try_into().unwrap_or(0));
        let node = nodes.iter().position(|name| *name == state.node)?;
        consensus.record_state(at, node, &state.state);
    }
    consensus
        .two_leaders_finding(nodes)
        .or_else(|| consensus.entry_finding(WarningKind::CommittedEntryChanged, nodes))
}

#[derive(Default)]
pub(super) struct Consensus {
    /// For each term, the nodes that claimed to be its leader, in chronological order. Each node is paired with the
    /// time of its first claim.
    leaders: BTreeMap<u64, Vec<(usize, Duration)>>,
    /// The first report of each committed entry. The key is `(owner, index)`, where `owner` identifies a log. Nodes
    /// that report a term are assumed to share one replicated log, whose owner is `None`. A node that reports no term
    /// may have a separate log, whose owner is `Some(node)`.
    committed: BTreeMap<(Option<usize>, u64), CommittedEntry>,
    /// The differences by field. `None` stands for entries that differ as a whole: in their terms, or without terms.
    differences: BTreeMap<Option<String>, Differences>,
    max_log_len: usize,
    /// Whether the indices of some entries are unknown. A node is allowed to omit the start of its log from a report.
    /// It should then put the number of omitted entries in the field `before`. Without that field, the indices are
    /// unknown.
    has_unknown_indices: bool,
}

impl Observer for Consensus {
    fn observe(&mut self, event: Event<'_>) {
        if let Event::StateReported { at, node, state } = event {
            self.record_state(at, node, state);
        }
    }
}

impl Audit for Consensus {
    fn violations(&self, run: &CompletedRun<'_>) -> Vec<Warning> {
        let nodes = &run.settings.nodes;
        self.two_leaders_finding(nodes)
            .into_iter()
            .chain(self.entry_finding(WarningKind::CommittedEntryChanged, nodes))
            .chain(self.entry_finding(WarningKind::DifferingEntryField, nodes))
            .map(|conflict| conflict.warning)
            .collect()
    }
}

impl Consensus {
    fn record_state(&mut self, at: Duration, node: usize, state: &str) {
        if !state.contains("\"term\"") && !state.contains("\"committed\"") {
            return;
        }
        let state: Json = state.parse().unwrap_or_default();
        let term = state["term"].as_u64();
        let is_leader = state["role"]
            .as_str()
            .is_some_and(|role| LEADER_ROLES.contains(&role));
        if is_leader && let Some(term) = term {
            self.record_leader(at, node, term);
        }
        let owner = term.is_none().then_some(node);
        self.record_log(at, node, owner, &state);
    }

    fn record_leader(&mut self, at: Duration, node: usize, term: u64) {
        let leaders = self.leaders.entry(term).or_default();
        if leaders.iter().all(|(leader, _)| *leader != node) {
            leaders.push((node, at));
        }
    }

    /// Compares the committed entries in `state` with the earlier reports of `owner`'s log.
    fn record_log(&mut self, at: Duration, node: usize, owner: Option<usize>, state: &Json) {
        let (Some(log), Some(commit_count)) =
            (state["log"].as_array(), state["committed"].as_u64())
        else {
            return;
        };
        let log_offset = state["before"].as_u64();
        self.max_log_len = self.max_log_len.max(log.len());
        // Assume that `log` omits its first entries if it is shorter than the commit count, yet is the longest log
        // reported so far.
        self.has_unknown_indices |= log_offset.is_none()
            && commit_count > log.len() as u64
            && log.len() == self.max_log_len;
        for (index, entry) in (log_offset.unwrap_or(0)..commit_count).zip(log) {
            let make_entry = || CommittedEntry {
                at,
                node,
                entry: entry.clone(),
            };
            let old = self
                .committed
                .entry((owner, index))
                .or_insert_with(make_entry);
            for field in differing_fields(&old.entry, entry) {
                let differences = self
                    .differences
                    .entry(field)
                    .or_insert_with(|| Differences {
                        indices: BTreeSet::new(),
                        first: Difference {
                            index,
                            old: old.clone(),
                            new: make_entry(),
                        },
                    });
                differences.indices.insert(index);
            }
        }
    }

    fn two_leaders_finding(&self, nodes: &[String]) -> Option<Conflict> {
        let contested_terms = self.leaders.iter().filter(|(_, leaders)| leaders.len() > 1);
        let (term, leaders) = contested_terms.clone().next()?;
        let reports = [leaders[0], leaders[1]].map(|(node, at)| Report {
            at,
            node,
            content: format!("that it leads term {term}"),
        });
        let [a, b] = reports
            .each_ref()
            .map(|report| format!("{} (at {})", nodes[report.node], format_seconds(report.at)));
        let warning = Warning {
            kind: WarningKind::TwoLeaders,
            node: None,
            count: contested_terms.count() as u64,
            first: format!("{a} and {b} both reported that they lead term {term}"),
            subject: Box::new(subject_of(&reports, nodes)),
        };
        Some(Conflict { warning, reports })
    }

    /// Returns the first of the differences that call for this kind of warning.
    fn entry_finding(&self, kind: WarningKind, nodes: &[String]) -> Option<Conflict> {
        let differences = self.differences.iter().filter(|(field, _)| {
            !self.has_unknown_indices && warning_kind(field.as_deref()) == kind
        });
        let (field, Difference { index, old, new }) = differences
            .clone()
            .map(|(field, differences)| (field, &differences.first))
            .min_by_key(|(_, difference)| difference.new.at)?;
        let indices =
            BTreeSet::from_iter(differences.flat_map(|(_, differences)| &differences.indices));
        let reports = [old, new].map(|report| Report {
            at: report.at,
            node: report.node,
            content: format!(
                "entry {} as committed: {}",
                index + 1,
                short_excerpt(&report.entry.to_string())
            ),
        });
        let [old, new] = [old, new].map(|report| {
            let entry = short_excerpt(&report.entry.to_string());
            format!(
                "{entry} on {} at {}",
                nodes[report.node],
                format_seconds(report.at)
            )
        });
        let mut first = format!("committed log entry {} was {old}, and {new}", index + 1);
        if let (Some(field), WarningKind::DifferingEntryField) = (field, kind) {
            first += &format!(
                ". That is a bug unless {field:?} describes the node. If it is the command, name it \"op\""
            );
        }
        let warning = Warning::of_cluster(kind, indices.len() as u64, first)
            .about(subject_of(&reports, nodes));
        Some(Conflict { warning, reports })
    }
}

fn subject_of(reports: &[Report], nodes: &[String]) -> Subject {
    Subject::of_nodes(reports.iter().map(|report| &nodes[report.node]))
        .with_times(reports.iter().map(|report| report.at))
}

/// Returns the kind of warning for entries that differ in a field, or as a whole. Only the field's name decides, so more
/// differences never get a weaker warning.
fn warning_kind(field: Option<&str>) -> WarningKind {
    if field.is_none_or(|field| COMMAND_FIELDS.contains(&&*field.to_lowercase())) {
        WarningKind::CommittedEntryChanged
    } else {
        WarningKind::DifferingEntryField
    }
}

/// Returns how two entries at the same index differ. For entries of one term, the result names each field that both
/// have, except flags and nulls, which usually describe the node's progress. Other differing entries give one `None`.
fn differing_fields(a: &Json, b: &Json) -> Vec<Option<String>> {
    if a == b {
        return Vec::new();
    }
    let have_same_term = a
        .get("term")
        .is_some_and(|term| b.get("term") == Some(term));
    let fields = match a.as_object() {
        Some(fields) if have_same_term => fields,
        _ => return vec![None],
    };
    let is_data = |value: &Json| !value.is_null() && !value.is_boolean();
    let differing = fields.iter().filter(|(name, value)| {
        is_data(value)
            && b.get(name)
                .is_some_and(|other| is_data(other) && other != *value)
    });
    differing.map(|(name, _)| Some(name.clone())).collect()
}
