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

/// Two different entries that were both reported as committed at the same log index.
struct EntryChange {
    index: u64,
    old: CommittedEntry,
    new: CommittedEntry,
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
    changed_indices: BTreeSet<u64>,
    first_change: Option<EntryChange>,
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
            if entries_differ(&old.entry, entry) {
                self.changed_indices.insert(index);
                self.first_change.get_or_insert_with(|| EntryChange {
                    index,
                    old: old.clone(),
                    new: make_entry(),
                });
            }
        }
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
        let change = self
            .first_change
            .as_ref()
            .filter(|_| !self.has_unknown_indices)?;
        let [old, new] = [&change.old, &change.new].map(|report| {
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
            count: self.changed_indices.len() as u64,
            first: format!(
                "committed log entry {} was {old}, and {new}",
                change.index + 1
            ),
        })
    }
}

/// Returns whether two entries at the same index differ. If both entries have a term, only the terms are compared,
/// because other fields (such as an "applied" flag) may legitimately change. Otherwise, the whole entries are compared.
fn entries_differ(a: &Json, b: &Json) -> bool {
    match (a.get("term"), b.get("term")) {
        (Some(a), Some(b)) => a != b,
        _ => a != b,
    }
}
