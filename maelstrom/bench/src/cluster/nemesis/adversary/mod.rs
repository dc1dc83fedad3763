//! The adversary: a fault that reacts to the run.
//!
//! A deep bug in a replicated system needs three or four events in a row, which faults at random times rarely line up.
//! The adversary plays in **rounds**. In each it isolates the node that is in charge and reconnects the previous victim
//! at the same instant, so the cluster never gets to repair itself. It sends the victim requests that cannot be
//! committed, writes on the other side, reads each acknowledged write back on the victim, and delivers dropped messages
//! late. A round ends at the moment when a write is acknowledged or another node takes over.
//!
//! The adversary is independent of the protocol. [`traffic`] infers which node is in charge from the shapes of the
//! messages, and the workload turns "write" and "read" into its own operations. [`round`] samples a plan for each
//! round, and [`attack`] executes the plan.

mod attack;
mod moves;
mod round;
mod traffic;

pub(crate) use attack::{Attack, Request};
pub use moves::Moves;
pub(crate) use moves::{Move, MoveId};

use super::{Action, Fault, FaultContext, FaultRecord};
use crate::edn::Value;

/// A fault that watches the messages and replies of a run, and attacks whichever node is in charge.
///
/// It cuts links, loses and delays messages between nodes, and sends requests of its own, which are part of the
/// history. It never duplicates a message. It works best if the workload sends few requests or none, because further
/// writes overwrite the evidence.
///
/// ```
/// use eddy_bench::nemesis::{Adversary, Fault};
/// use eddy_bench::simulation::Simulation;
///
/// let simulation = Simulation::new(7).nemesis(Adversary::new().with_kills().always());
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Adversary {
    kills: bool,
}

impl Adversary {
    /// The adversary's name in `--nemesis`, and the `:f` of the history entries that describe its moves.
    pub const NAME: &str = "adversary";

    /// Creates an adversary that attacks only the network.
    pub fn new() -> Adversary {
        Adversary::default()
    }

    /// Also kills nodes and restarts them at once, for example right after a vote or an acknowledgement. Sometimes it
    /// kills all of them, so only nodes that persist their state can survive it.
    pub fn with_kills(self) -> Adversary {
        Adversary { kills: true }
    }
}

impl Fault for Adversary {
    fn start(&mut self, cx: &mut FaultContext<'_>) -> FaultRecord {
        cx.actions.push(Action::StartAdversary(*self));
        FaultRecord {
            f: "start-adversary",
            request: Value::Nil,
            result: Value::keyword("done"),
        }
    }

    fn stop(&mut self, cx: &mut FaultContext<'_>) -> FaultRecord {
        cx.actions.push(Action::StopAdversary);
        FaultRecord {
            f: "stop-adversary",
            request: Value::Nil,
            result: Value::keyword("done"),
        }
    }

    fn name(&self) -> String {
        let kills = if self.kills { " with kills" } else { "" };
        format!("{}{kills}", Adversary::NAME)
    }
}
