//! Node faults: kills, pauses and clock skew.

use std::fmt;

use rand::RngExt;

use super::partition::random_subset;
use super::{Action, Fault, FaultContext, FaultRecord, newtype_faults};
use crate::edn::Value;
use crate::seed::ChaCha8Rng;

/// Selects the nodes that a fault affects each time it starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Target {
    /// One random node.
    One,
    /// A random minority of the nodes, and at least one node.
    Minority,
    /// The node with this index.
    Node(usize),
}

impl Target {
    fn sample(self, node_count: usize, rng: &mut ChaCha8Rng) -> Vec<usize> {
        match self {
            Target::One => random_subset(node_count, 1, rng),
            Target::Minority => random_subset(node_count, node_count.saturating_sub(1) / 2, rng),
            Target::Node(node) => vec![node],
        }
    }

    fn to_edn(self) -> Value {
        match self {
            Target::One => Value::keyword("one"),
            Target::Minority => Value::keyword("minority"),
            Target::Node(node) => Value::from(node),
        }
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Target::One => f.write_str("one"),
            Target::Minority => f.write_str("minority"),
            Target::Node(node) => write!(f, "n{node}"),
        }
    }
}

/// A node state transition: the function (`:f`) of its history entry, the name of the resulting state, and the action
/// to perform.
pub(super) type Transition = (&'static str, &'static str, fn(usize) -> Action);

/// The transitions that kill a node and restart it.
pub(super) const KILL: [Transition; 2] = [
    ("kill", "killed", Action::Kill),
    ("start", "started", Action::Restart),
];
/// The transitions that pause a node and resume it.
pub(super) const PAUSE: [Transition; 2] = [
    ("pause", "paused", Action::Pause),
    ("resume", "resumed", Action::Resume),
];

/// Returns the action for the history function `f`, if `f` is `kill`, `start`, `pause` or `resume`.
pub(crate) fn action_for_function(f: &str) -> Option<fn(usize) -> Action> {
    let mut transitions = [KILL, PAUSE].into_iter().flatten();
    let transition = transitions.find(|(function, ..)| *function == f);
    transition.map(|(_, _, action)| action)
}

/// Kills a node and restarts it immediately.
pub(crate) fn kill_and_restart(node: usize, cx: &mut FaultContext<'_>) -> Vec<FaultRecord> {
    let name = Value::from(cx.nodes[node].as_str());
    let records = KILL.map(|transition| apply_transition(cx, &[node], name.clone(), transition));
    records.into()
}

newtype_faults! { NodeOutage:
    /// Kills nodes and restarts them without their in-memory state.
    Kill,
    /// Pauses nodes. They keep their memory, and continue as if no time had passed.
    Pause,
}

impl Kill {
    /// Kills the target nodes each time the fault starts.
    pub fn of(target: Target) -> Kill {
        Kill(NodeOutage::new(target, KILL))
    }

    /// Kills one node at a time.
    pub fn one() -> Kill {
        Kill::of(Target::One)
    }
}

impl Pause {
    /// Pauses the target nodes each time the fault starts.
    pub fn of(target: Target) -> Pause {
        Pause(NodeOutage::new(target, PAUSE))
    }

    /// Pauses one node at a time.
    pub fn one() -> Pause {
        Pause::of(Target::One)
    }
}

/// Kills or pauses nodes, and later restarts or resumes them.
struct NodeOutage {
    target: Target,
    transitions: [Transition; 2],
    nodes: Vec<usize>,
}

impl NodeOutage {
    fn new(target: Target, transitions: [Transition; 2]) -> NodeOutage {
        NodeOutage {
            target,
            transitions,
            nodes: Vec::new(),
        }
    }
}

impl Fault for NodeOutage {
    fn start(&mut self, cx: &mut FaultContext<'_>) -> FaultRecord {
        self.nodes = self.target.sample(cx.nodes.len(), cx.rng);
        apply_transition(cx, &self.nodes, self.target.to_edn(), self.transitions[0])
    }

    fn stop(&mut self, cx: &mut FaultContext<'_>) -> FaultRecord {
        let nodes = std::mem::take(&mut self.nodes);
        apply_transition(cx, &nodes, Value::keyword("all"), self.transitions[1])
    }

    fn name(&self) -> String {
        format!("{} {}", self.transitions[0].0, self.target)
    }
}

/// Queues a transition for the nodes. Returns a record of their resulting state, such as `{"n1" :killed}`.
pub(super) fn apply_transition(
    cx: &mut FaultContext<'_>,
    nodes: &[usize],
    request: Value,
    (f, state, action): Transition,
) -> FaultRecord {
    cx.actions.extend(nodes.iter().copied().map(action));
    let entry = |&node: &usize| (Value::from(cx.nodes[node].as_str()), Value::keyword(state));
    let result = Value::Map(nodes.iter().map(entry).collect());
    FaultRecord { f, request, result }
}

/// Offsets each node's wall clock by a random amount. Affects simulated nodes only.
pub struct ClockSkew {
    max_offset_ms: i64,
}

impl ClockSkew {
    /// Offsets each clock by up to this many milliseconds, in either direction.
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
