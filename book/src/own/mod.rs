//! Simulates a cluster in which the caller executes the node code. For example, a web page of the book can execute
//! nodes that the user has written in JavaScript.
//!
//! The simulation is suspended while the nodes execute, so one run takes several round trips between the caller and a
//! [`Conversation`]. In each round trip, the `Conversation` returns a batch of events, and the caller replies with the
//! nodes' output. When the run ends, the `Conversation` returns the result.

mod conversation;
mod remote_host;

pub use conversation::Conversation;
pub use remote_host::{EventBatch, NodeEvent, NodeOutput};
