//! Runs clusters whose nodes are executed by the caller, such as a reader's own JavaScript nodes in a web page.
//!
//! The simulation is suspended while the nodes execute, so a request takes several round trips. A [`Conversation`]
//! returns events for the nodes, resumes with the nodes' output, and finally returns the result of the run.

mod conversation;
mod remote_host;

pub use conversation::Conversation;
pub use remote_host::{EventBatch, NodeEvent, NodeOutput};
