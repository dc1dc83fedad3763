//! Checks two safety properties of consensus: each term has at most one leader, and a committed entry never changes.
//! Nodes print their states to stderr as JSON, and the check reads those reports.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde_json::Value as Json;

use crate::observer::{Event, Observer};
use crate::trace::LEADER_ROLES;
use crate::warning::{Warning, WarningKind, format_seconds, short_excerpt};
use crate::workload::{Audit, CompletedRun};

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
    /// The first index that differed, and its two entries.
    first: (u64, CommittedEntry, CommittedEntry),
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
    /// The fields that a node has changed in its own committed entry, such as a flag `applied`.
    local_fields: BTreeSet<String>,
    /// The indices that more than one node has reported.
    shared_indices: BTreeSet<u64>,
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
            .chain(self.changed_entry_finding(nodes))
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
        if let Some(term) = term.filter(|_| is_leader) {
            let leaders = self.leaders.entry(term).or_default();
            if leaders.iter().all(|(leader, _)| *leader != node) {
                leaders.push((node, at));
            }
        }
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
        let owner = term.is_none().then_some(node);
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
            if old.node != node {
                self.shared_indices.insert(index);
            }
            for field in differing_fields(&old.entry, entry) {
                self.local_fields
                    .extend(field.clone().filter(|_| old.node == node));
                let differences = self
                    .differences
                    .entry(field)
                    .or_insert_with(|| Differences {
                        indices: BTreeSet::new(),
                        first: (index, old.clone(), make_entry()),
                    });
                differences.indices.insert(index);
            }
        }
    }

    /// Returns whether differences in a field are a bug. They are not if the field describes the node rather than the
    /// entry, like the time at which the node received it. Such a field differs in most entries.
    fn is_replicated(&self, field: Option<&String>, differences: &Differences) -> bool {
        field.is_none_or(|field| {
            !self.local_fields.contains(field)
                && 3 * differences.indices.len() <= self.shared_indices.len()
        })
    }

    fn two_leaders_finding(&self, nodes: &[String]) -> Option<Warning> {
        let contested_terms = self.leaders.iter().filter(|(_, leaders)| leaders.len() > 1);
        let (term, leaders) = contested_terms.clone().next()?;
        let [a, b] = [0, 1].map(|position| {
            let (node, at) = leaders[position];
            format!("{} (at {})", nodes[node], format_seconds(at))
        });
        Some(Warning {
            kind: WarningKind::TwoLeaders,
            node: None,
            count: contested_terms.count() as u64,
            first: format!("{a} and {b} both reported that they lead term {term}"),
        })
    }

    fn changed_entry_finding(&self, nodes: &[String]) -> Option<Warning> {
        let differences = self.differences.iter().filter(|(field, differences)| {
            !self.has_unknown_indices && self.is_replicated(field.as_ref(), differences)
        });
        let differences = Vec::from_iter(differences.map(|(_, differences)| differences));
        let (index, old, new) = differences
            .iter()
            .map(|it| &it.first)
            .min_by_key(|(.., new)| new.at)?;
        let indices = BTreeSet::from_iter(differences.iter().flat_map(|it| &it.indices));
        let [old, new] = [old, new].map(|report| {
            let entry = short_excerpt(&report.entry.to_string());
            format!(
                "{entry} on {} at {}",
                nodes[report.node],
                format_seconds(report.at)
            )
        });
        Some(Warning {
            kind: WarningKind::CommittedEntryChanged,
            node: None,
            count: indices.len() as u64,
            first: format!("committed log entry {} was {old}, and {new}", index + 1),
        })
    }
}

/// Returns how two entries at the same index differ. For entries of one term, the result names each field that both
/// have, except flags and nulls, which usually describe the node's progress. Other differing entries give one `None`.
fn differing_fields(a: &Json, b: &Json) -> Vec<Option<String>> {
    if a == b {
        return Vec::new();
    }
    let term = a.get("term").filter(|term| Some(*term) == b.get("term"));
    let (Some(_), Some(fields)) = (term, a.as_object()) else {
        return vec![None];
    };
    let is_data = |value: &Json| !value.is_null() && !value.is_boolean();
    let differing = fields.iter().filter(|(name, value)| {
        is_data(value)
            && b.get(name)
                .is_some_and(|other| is_data(other) && other != *value)
    });
    differing.map(|(name, _)| Some(name.clone())).collect()
}
