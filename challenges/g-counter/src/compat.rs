//! Public items kept for backward compatibility. Neither the lesson nor the binary uses them.
//!
//! Adding a strategy to [`Strategy`] would break callers that match on it exhaustively, so new strategies go into
//! [`Variant`] instead.

use clap::ValueEnum;
use glomers::{AnyNode, Context};

use crate::Variant;

/// A step of the lesson, or the hardened solution. Unlike [`Variant`], this enum lacks the one-file solution.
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
    /// Store a version in each node's key to make restarts safe. Adds are batched.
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
