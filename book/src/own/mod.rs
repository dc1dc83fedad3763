//! Simulates a cluster of the user's own nodes, whose code runs in the caller. For example, the caller can be a web
//! page that executes nodes written in JavaScript.
//!
//! The simulation is suspended while the nodes execute, so one run takes several round trips between the caller and a
//! [`Conversation`]. In each round trip, the `Conversation` returns a batch of events, and the caller replies with the
//! nodes' output. When the run ends, the `Conversation` returns the result.

mod conversation;
mod remote_host;

pub use conversation::Conversation;
