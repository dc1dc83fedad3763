//! Clusters whose nodes are programs of the asking side, such as JavaScript in a page.
//!
//! The simulation stands still while its nodes act. So a question about such a cluster has no answer at once: a
//! [`Conversation`] first returns what happens to the nodes, goes on with what they did, and has the answer in the end.

mod conversation;
mod remote_host;

pub use conversation::Conversation;
pub use remote_host::{Acted, Happening, NodeEvent};
