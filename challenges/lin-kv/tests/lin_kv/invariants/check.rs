//! Raft's safety properties (Figure 3 of the paper), as assertions on each node's reported state.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;

/// The state that a node reports. Both Raft implementations (`src/simple.rs` and the `raft` crate) use these field
/// names.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
pub(super) struct NodeState {
    role: String,
    term: u64,
    /// The newest entries of the log. Every write has a unique value, so two different entries never compare equal.
    log: Vec<Value>,
    /// The number of log entries that come before `log` and are omitted from the report.
    before: usize,
    /// The commit index, which is the number of committed entries.
    committed: usize,
}

impl NodeState {
    pub(super) fn is_leader(&self) -> bool {
        self.role == "leader"
    }
}

/// An entry that some node has reported as committed.
struct CommittedEntry {
    entry: Value,
    /// The term in which the entry was first reported as committed.
    term: u64,
}

/// The current state of each node, and a record of all leaders and commits observed so far.
pub(super) struct Invariants {
    states: Vec<NodeState>,
    /// Maps each term to the first node that reported itself as the leader of that term.
    leaders: BTreeMap<u64, usize>,
    committed: Vec<CommittedEntry>,
    /// Whether any node has removed entries from its log.
    pub has_truncations: bool,
}

impl Invariants {
    pub(super) fn new(node_count: usize) -> Self {
        Self {
            states: vec![NodeState::default(); node_count],
            leaders: BTreeMap::new(),
            committed: Vec::new(),
            has_truncations: false,
        }
    }

    pub(super) fn states(&self) -> &[NodeState] {
        &self.states
    }

    pub(super) fn have_same_log(&self, a: usize, b: usize) -> bool {
        self.states[a].log == self.states[b].log
    }

    pub(super) fn has_commits(&self) -> bool {
        !self.committed.is_empty()
    }

    /// Records the new state of a node and checks the invariants.
    ///
    /// # Panics
    ///
    /// Panics if the cluster now violates a safety property.
    pub(super) fn observe(&mut self, node: usize, state: NodeState) {
        assert_eq!(
            state.before, 0,
            "the log is too long to be reported in full"
        );
        self.has_truncations |= !state.log.starts_with(&self.states[node].log);
        if state.is_leader() {
            self.leaders.entry(state.term).or_insert(node);
        }
        for entry in state.log[..state.committed]
            .iter()
            .skip(self.committed.len())
        {
            self.committed.push(CommittedEntry {
                entry: entry.clone(),
                term: state.term,
            });
        }
        self.states[node] = state;
        if let Some(violation) = self.find_violation(node) {
            let states: Vec<_> = self
                .states
                .iter()
                .enumerate()
                .map(|(n, state)| format!("n{n}: {state:?}"))
                .collect();
            panic!("{violation}\n{}", states.join("\n"));
        }
    }

    fn find_violation(&self, node: usize) -> Option<String> {
        let state = &self.states[node];
        if state.is_leader() && self.leaders[&state.term] != node {
            return Some(format!("term {} has two leaders", state.term));
        }
        for (index, CommittedEntry { entry, term }) in self.committed.iter().enumerate() {
            let has_entry = |state: &NodeState| state.log.get(index) == Some(entry);
            let replica_count = self.states.iter().filter(|state| has_entry(state)).count();
            if replica_count <= self.states.len() / 2 {
                return Some(format!(
                    "{entry} is committed, but only {replica_count} nodes have it"
                ));
            }
            if index < state.committed && !has_entry(state) {
                return Some(format!(
                    "n{node} has committed another entry instead of {entry}"
                ));
            }
            if state.is_leader() && state.term >= *term && !has_entry(state) {
                return Some(format!("n{node} leads without the committed entry {entry}"));
            }
        }
        None
    }
}
