//! Public items kept for backward compatibility. Neither the lesson nor the binary uses them.
//!
//! Callers may match on [`Strategy`] exhaustively, so new strategies go into [`Variant`].

use clap::ValueEnum;
use glomers::{AnyNode, Context};

use crate::Variant;

/// The steps of the lesson and the hardened solution. [`Variant`] has these and the one-file solution.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// Read the sum, then write the new sum. Wrong: concurrent adds cause lost updates.
    OneKey,
    /// Update the sum with compare-and-set. Wrong: reads can be stale.
    CompareAndSet,
    /// Write to seq-kv before each read, so that the read is not stale.
    ChangeFirst,
    /// Give each node its own key. Wrong: a restarted node counts from zero.
    OwnKey,
    /// Serve reads from a cache. Wrong: a restarted node counts from zero.
    Memory,
    /// Version each node's key so that restarts are safe, and batch adds.
    Versions,
}

impl Strategy {
    /// Creates a node that follows this strategy.
    pub fn node(self, cx: &Context) -> AnyNode {
        let variant = match self {
            Self::OneKey => Variant::OneKey,
            Self::CompareAndSet => Variant::CompareAndSet,
            Self::ChangeFirst => Variant::ChangeFirst,
            Self::OwnKey => Variant::OwnKey,
            Self::Memory => Variant::Memory,
            Self::Versions => Variant::Versions,
        };
        variant.node(cx)
    }
}
