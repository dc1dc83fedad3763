//! What a run did, as explanations, pages and pictures read it: its messages as a [`MessageTable`], and
//! its faults as [intervals](fault_intervals), and what its nodes said of their [state](NodeState). The fourth part,
//! the operations, is the [history](crate::history) itself.

mod events;
mod faults;
mod latencies;
mod messages;
mod states;

pub use crate::text::{counted, cut_off, floor_char_boundary, rounded, shortened};
pub use events::MessageEvent;
pub use faults::{COLOURS, FaultInterval, Faults, fault_intervals};
pub use latencies::{Timing, latencies, sort, timings};
pub(crate) use messages::scalars;
pub use messages::{EndpointRole, MessageRow, MessageTable, role};
pub(crate) use states::LEADING;
pub use states::NodeState;
