//! The error for a node that keeps a run from continuing.

use std::fmt;

/// A node is alive but does not respond, for example because it is in an endless loop. Its stacks can show why.
#[derive(Debug)]
pub struct Hang {
    /// The node's index.
    pub node: usize,
    /// What the node does or fails to do.
    pub report: String,
}

impl fmt::Display for Hang {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.report)
    }
}

impl std::error::Error for Hang {}
