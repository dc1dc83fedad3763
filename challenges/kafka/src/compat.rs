//! Public items kept for backward compatibility. Neither the lesson nor the binary uses them.
//!
//! Callers may match on [`Strategy`] exhaustively, so new strategies go into [`Variant`].

use clap::ValueEnum;
use glomers::{AnyNode, Context};

use crate::Variant;

/// The steps of the lesson and the hardened solution. [`Variant`] has these and the one-file solution.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// Keep the logs in memory. Wrong with several nodes: each node has its own logs.
    Memory,
    /// Keep the logs in lin-kv. Wrong: concurrent sends cause lost updates.
    ReadWrite,
    /// Append to the logs in lin-kv with compare-and-set.
    CompareAndSet,
    /// Keep each log in the memory of its leader. Wrong: a killed leader loses its logs.
    Leader,
    /// Replicate each message to all nodes. Sends block while any node is down.
    Copies,
    /// Replicate to a set of in-sync replicas, and replace leaders and replicas that fail.
    InSync,
}

impl Strategy {
    /// Creates a node that follows this strategy.
    pub fn node(self, cx: &Context) -> AnyNode {
        let variant = match self {
            Self::Memory => Variant::Memory,
            Self::ReadWrite => Variant::ReadWrite,
            Self::CompareAndSet => Variant::CompareAndSet,
            Self::Leader => Variant::Leader,
            Self::Copies => Variant::Copies,
            Self::InSync => Variant::InSync,
        };
        variant.node(cx)
    }
}
