//! The record of a run, for explanations, reports and pictures: its [messages](MessageTable), its
//! [faults](fault_intervals), and the [states](NodeState) and [logs](Log) of its nodes. The operations are in the
//! [history](crate::history).

mod events;
mod faults;
mod latencies;
mod log;
mod messages;
mod moves;
mod states;
mod versioned;

pub use events::MessageEvent;
pub use faults::{COLORS, FaultInterval, Faults, fault_intervals};
pub use latencies::{Timing, latencies, timings};
pub use log::{Log, LogLine};
pub(crate) use messages::scalars;
pub use messages::{EndpointRole, MessageRow, MessageTable, role};
pub use moves::{AdversaryMove, adversary_moves};
pub(crate) use states::LEADER_ROLES;
pub use states::{NodeState, StateLog, StateReport, StateUpdate};
