//! The adversary: a fault that reacts to the run.
//!
//! A deep bug in a replicated system needs a sequence of three or four specific events, and randomly timed faults
//! rarely produce that sequence. The adversary therefore attacks in **rounds**. Each round isolates the apparent
//! leader, called the **victim**, and reconnects the previous victim at the same instant, so the cluster never has time
//! to recover. The adversary then sends the victim requests that cannot be committed. It also writes to the connected
//! nodes, reads each acknowledged write back from the victim, and delivers dropped messages late. A round ends as soon
//! as a write is acknowledged or another node takes over as leader.
//!
//! The adversary is independent of the protocol. Module [`traffic`] infers the leader from the structure of the
//! messages, and the workload translates the adversary's abstract reads and writes into its own operations. Module
//! [`round`] samples a plan for each round, and module [`attack`] executes the plan.

mod attack;
mod moves;
mod round;
mod traffic;

pub(crate) use attack::{Attack, Request};
pub use moves::Moves;
pub(crate) use moves::{Move, MoveId};

use super::{Action, Fault, FaultContext, FaultRecord};
use crate::edn::Value;

/// A fault that watches the messages and replies of a run, and attacks whichever node appears to be the leader.
///
/// It cuts links, drops and delays messages between nodes, and sends its own requests, which are recorded in the
/// history. It never duplicates a message. It works best if the workload sends few or no requests, because additional
/// writes can mask a lost write.
///
/// ```
/// use eddy_bench::nemesis::{Adversary, Fault};
/// use eddy_bench::simulation::Simulation;
///
/// let simulation = Simulation::new(7).nemesis(Adversary::new().with_kills().always());
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Adversary {
    kills_nodes: bool,
}

impl Adversary {
    /// The adversary's name in `--nemesis`, and the `:f` of the history entries that describe its moves.
    pub const NAME: &str = "adversary";

    /// Creates an adversary that attacks only the network.
    pub fn new() -> Adversary {
        Adversary::default()
    }

    /// Lets the adversary also kill nodes and restart them immediately, for example right after a vote or an
    /// acknowledgement. It sometimes kills all nodes at once, so the nodes must persist their state.
    pub fn with_kills(self) -> Adversary {
        Adversary { kills_nodes: true }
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
        let suffix = if self.kills_nodes { " with kills" } else { "" };
        format!("{}{suffix}", Adversary::NAME)
    }
}
