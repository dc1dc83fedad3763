//! The adversary: a nemesis that observes a running cluster and chooses its faults accordingly.
//!
//! Some bugs in replicated systems appear only after a sequence of three or four specific events. Randomly timed faults
//! rarely produce such a sequence, so the adversary times its faults deliberately.
//!
//! It attacks in **rounds**. Each round isolates the apparent leader, called the **victim**. The previous victim is
//! reconnected at the same instant, so the cluster never has time to recover. The adversary then makes several
//! **moves**:
//!
//! - It sends requests to the victim, which cannot commit them.
//! - It writes to the nodes that are still connected.
//! - When a connected node acknowledges a write, the adversary reads the same key from the victim.
//! - It delivers old messages that it had withheld.
//!
//! A round typically ends when a connected node acknowledges a write or takes over as leader. If neither happens, the
//! adversary holds the partition.
//!
//! The adversary does not depend on the nodes' protocol. The [`traffic`] module infers the leader from the structure of
//! the messages. The adversary's reads and writes are abstract, and each workload translates them into its own
//! operations. The [`round`] module generates a random plan for each round, and the [`attack`] module executes the
//! plan.
//!
//! Some rounds also deliver dropped messages late, hold back all messages during an election, drop messages at random,
//! cut random links or heal the network. No message arrives twice, and every message between servers takes at least 2
//! ms. With `--nemesis adversary,kill`, the adversary also makes the kills. It restarts a node right after that node
//! has sent a message, or restarts the victim or all nodes at the end of a round.
//!
//! With a budget of crashes, the adversary plays the rounds of the [`crashes`] module instead.
//!
//! The first failover sets the pace of all later rounds. If messages are opaque, or the cluster has no leader, the
//! adversary attacks the busiest sender, and rounds end on acknowledgements and timers.
//!
//! The adversary's requests are ordinary operations of the history, and its clients wait up to 30 s for an answer.
//! Those to an isolated node have `:isolated? true`, and its moves are `:adversary` entries. Most requests fail during
//! an attack, so a run is valid even if some kind of operation never succeeds.
//!
//! | workload | a write is | a read is |
//! |---|---|---|
//! | `lin-kv` | a write of a new value | a read of that key |
//! | `txn-list-append`, `txn-rw-register` | a transaction that reads a key and then appends or writes a new value | a transaction that reads that key |
//! | `kafka` | a send of a new message | an assignment of that key, and a poll |
//! | `broadcast`, `g-set` | a new value | a read |
//! | `g-counter`, `pn-counter` | an addition | a read |
//! | `unique-ids` | a request for an ID | the same |
//! | `leader-election` | the question who leads, acknowledged if a node names itself | the same question |
//! | `orders` | a restock, or an order of two products | a read of the stock |

mod agenda;
mod attack;
mod crashes;
mod interface;
mod moves;
mod round;
mod traffic;

pub(crate) use attack::Attack;
pub(crate) use crashes::{Aim, CrashAttack, is_file_crash, numbers_in};
pub use crashes::{count_aimed_crashes, describe_file_crashes};
pub(crate) use interface::{Attacker, Delivery, Request};
pub use moves::Moves;
pub(crate) use moves::{Move, MoveId};

use super::{Action, Fault, FaultContext, FaultRecord};
use crate::edn::Value;
use crate::tools::text::counted;

/// A nemesis that watches the network traffic of a run, and attacks whichever node appears to be the leader.
///
/// The adversary cuts links between nodes, and drops or delays their messages. It never duplicates a message. It also
/// sends its own requests, which are recorded in the history. It works best if the workload sends few or no requests,
/// because the workload's writes can overwrite the evidence of a lost write.
///
/// ```
/// use eddy_harness::nemesis::{Adversary, Fault};
/// use eddy_harness::simulation::Simulation;
///
/// let simulation = Simulation::new(7).nemesis(Adversary::new().with_kills().always());
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Adversary {
    kills_nodes: bool,
    /// How many different nodes may crash, if the adversary aims crashes at writes.
    pub(crate) crash_budget: Option<usize>,
}

impl Adversary {
    /// The adversary's name in `--nemesis`. The history entries that describe the adversary's moves have this name as
    /// their `:f`.
    pub const NAME: &str = "adversary";

    /// Creates an adversary that attacks only the network.
    pub fn new() -> Adversary {
        Adversary::default()
    }

    /// Lets the adversary also kill nodes and restart them immediately, for example right after a vote or an
    /// acknowledgement. It sometimes kills all nodes at once, so the nodes must persist their state.
    pub fn with_kills(self) -> Adversary {
        Adversary {
            kills_nodes: true,
            crash_budget: None,
        }
    }

    /// Creates an adversary that tries to destroy acknowledged writes, and crashes at most `crashes` different nodes.
    pub(crate) fn with_crash_budget(crashes: usize) -> Adversary {
        Adversary {
            kills_nodes: false,
            crash_budget: Some(crashes),
        }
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
        if let Some(crashes) = self.crash_budget {
            return format!("crash {} ({})", Adversary::NAME, counted(crashes, "node"));
        }
        let suffix = if self.kills_nodes { " with kills" } else { "" };
        format!("{}{suffix}", Adversary::NAME)
    }
}
