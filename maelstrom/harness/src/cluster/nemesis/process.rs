//! Node faults: kills, pauses and clock skew.

use std::fmt;

use rand::RngExt;

use super::partition::random_subset;
use super::{Action, Fault, FaultContext, FaultRecord, newtype_faults};
use crate::edn::Value;
use crate::tools::seed::ChaCha8Rng;

/// Selects the nodes that a fault affects each time it starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Target {
    /// One random node.
    One,
    /// A random minority of the nodes. At least one node is selected, even in a cluster of one or two nodes.
    Minority,
    /// All nodes.
    All,
    /// The node with this index.
    Node(usize),
}

impl Target {
    fn sample(self, node_count: usize, rng: &mut ChaCha8Rng) -> Vec<usize> {
        match self {
            Target::One => random_subset(node_count, 1, rng),
            Target::Minority => random_subset(node_count, node_count.saturating_sub(1) / 2, rng),
            Target::All => (0..node_count).collect(),
            Target::Node(node) => vec![node],
        }
    }

    fn to_edn(self) -> Value {
        match self {
            Target::One => Value::keyword("one"),
            Target::Minority => Value::keyword("minority"),
            Target::All => Value::keyword("all"),
            Target::Node(node) => Value::from(node),
        }
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Target::One => f.write_str("one"),
            Target::Minority => f.write_str("minority"),
            Target::All => f.write_str("all"),
            Target::Node(node) => write!(f, "n{node}"),
        }
    }
}

/// A change in a node's state.
#[derive(Clone, Copy)]
pub(super) struct Transition {
    /// The `:f` field of the history entry, such as `kill`.
    pub f: &'static str,
    /// The node's state afterward, such as `killed`.
    state: &'static str,
    /// Takes a node index, and returns the action that makes the change.
    action: fn(usize) -> Action,
}

pub(super) const KILL: Transition = Transition {
    f: "kill",
    state: "killed",
    action: Action::Kill,
};

pub(super) const RESTART: Transition = Transition {
    f: "start",
    state: "started",
    action: Action::Restart,
};

pub(super) const PAUSE: Transition = Transition {
    f: "pause",
    state: "paused",
    action: Action::Pause,
};

pub(super) const RESUME: Transition = Transition {
    f: "resume",
    state: "resumed",
    action: Action::Resume,
};

/// Returns the action for a history entry whose `:f` field is `kill`, `start`, `pause` or `resume`. Returns `None` for
/// any other `f`.
pub(crate) fn action_for_function(f: &str) -> Option<fn(usize) -> Action> {
    [KILL, RESTART, PAUSE, RESUME]
        .into_iter()
        .find(|transition| transition.f == f)
        .map(|transition| transition.action)
}

/// Kills a node and restarts it immediately.
pub(crate) fn kill_and_restart(node: usize, cx: &mut FaultContext<'_>) -> Vec<FaultRecord> {
    let name = Value::from(cx.nodes[node].as_str());
    vec![
        apply_transition(cx, &[node], name.clone(), KILL),
        apply_transition(cx, &[node], name, RESTART),
    ]
}

/// Kills these nodes.
pub(crate) fn kill(nodes: &[usize], cx: &mut FaultContext<'_>) -> FaultRecord {
    apply_transition(cx, nodes, Value::Nil, KILL)
}

/// Restarts these nodes.
pub(crate) fn restart(nodes: &[usize], cx: &mut FaultContext<'_>) -> FaultRecord {
    apply_transition(cx, nodes, Value::Nil, RESTART)
}

newtype_faults! { NodeOutage:
    /// Kills nodes and later restarts them. The nodes lose their in-memory state.
    Kill,
    /// Pauses nodes and later resumes them. The nodes keep their in-memory state and continue where they stopped.
    Pause,
}

impl Kill {
    /// Kills the target nodes each time the fault starts.
    pub fn of(target: Target) -> Kill {
        Kill(NodeOutage::new(target, KILL, RESTART))
    }

    /// Kills one node at a time.
    pub fn one() -> Kill {
        Kill::of(Target::One)
    }
}

impl Pause {
    /// Pauses the target nodes each time the fault starts.
    pub fn of(target: Target) -> Pause {
        Pause(NodeOutage::new(target, PAUSE, RESUME))
    }

    /// Pauses one node at a time.
    pub fn one() -> Pause {
        Pause::of(Target::One)
    }
}

/// Kills or pauses nodes, and later restarts or resumes them.
struct NodeOutage {
    target: Target,
    failure: Transition,
    recovery: Transition,
    affected_nodes: Vec<usize>,
}

impl NodeOutage {
    fn new(target: Target, failure: Transition, recovery: Transition) -> NodeOutage {
        NodeOutage {
            target,
            failure,
            recovery,
            affected_nodes: Vec::new(),
        }
    }
}

impl Fault for NodeOutage {
    fn start(&mut self, cx: &mut FaultContext<'_>) -> FaultRecord {
        self.affected_nodes = self.target.sample(cx.nodes.len(), cx.rng);
        apply_transition(cx, &self.affected_nodes, self.target.to_edn(), self.failure)
    }

    fn stop(&mut self, cx: &mut FaultContext<'_>) -> FaultRecord {
        let nodes = std::mem::take(&mut self.affected_nodes);
        apply_transition(cx, &nodes, Value::keyword("all"), self.recovery)
    }

    fn name(&self) -> String {
        format!("{} {}", self.failure.f, self.target)
    }
}

/// Queues the transition's action for each of `nodes`, and returns the record for the history. In the record, `request`
/// describes the targeted nodes, and `result` gives their new states, such as `{"n1" :killed}`.
pub(super) fn apply_transition(
    cx: &mut FaultContext<'_>,
    nodes: &[usize],
    request: Value,
    Transition { f, state, action }: Transition,
) -> FaultRecord {
    cx.actions.extend(nodes.iter().copied().map(action));
    let entry = |&node: &usize| (Value::from(cx.nodes[node].as_str()), Value::keyword(state));
    let result = Value::Map(nodes.iter().map(entry).collect());
    FaultRecord { f, request, result }
}

/// A fault that shifts each node's wall clock by a random offset. It affects only simulated nodes.
pub struct ClockSkew {
    max_offset_ms: i64,
}

impl ClockSkew {
    /// Shifts each clock forward or backward by up to `max_offset_ms` milliseconds.
    pub fn up_to_ms(max_offset_ms: i64) -> ClockSkew {
        ClockSkew { max_offset_ms }
    }
}

impl Fault for ClockSkew {
    fn start(&mut self, cx: &mut FaultContext<'_>) -> FaultRecord {
        let mut offsets = Vec::new();
        for (node, name) in cx.nodes.iter().enumerate() {
            let offset = cx
                .rng
                .random_range(-self.max_offset_ms..=self.max_offset_ms);
            cx.actions.push(Action::SetClock(node, offset));
            offsets.push((Value::from(name.as_str()), Value::from(offset)));
        }
        let result = Value::Map(offsets.into_iter().collect());
        FaultRecord {
            f: "bump-clock",
            request: Value::from(self.max_offset_ms),
            result,
        }
    }

    fn stop(&mut self, cx: &mut FaultContext<'_>) -> FaultRecord {
        let nodes = 0..cx.nodes.len();
        cx.actions
            .extend(nodes.map(|node| Action::SetClock(node, 0)));
        FaultRecord {
            f: "reset-clock",
            request: Value::Nil,
            result: Value::keyword("clocks-reset"),
        }
    }

    fn name(&self) -> String {
        format!("clocks ±{} ms", self.max_offset_ms)
    }
}
