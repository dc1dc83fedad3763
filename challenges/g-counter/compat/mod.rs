//! Public items that are kept only for backward compatibility. The rest of this crate does not use them.
//!
//! [`Strategy`] and [`Variant`] are the lists of strategies as they were released. Add a new strategy only to
//! `src/strategy.rs`.

pub mod steps;
mod variant;

use clap::ValueEnum;
use glomers::{AnyNode, Context};

pub use self::variant::Variant;
use crate::share::Share;

/// A way to implement the counter. This enum has the same strategies as [`Variant`], except for `Variant::Simple`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Strategy {
    /// Read the sum, then write the new sum. Wrong: concurrent adds cause lost updates.
    OneKey,
    /// Update the sum with compare-and-set. Wrong: reads can be stale.
    CompareAndSet,
    /// Write to seq-kv before each read, which forces seq-kv to return fresh data.
    ChangeFirst,
    /// Give each node its own key. Wrong: a restarted node counts from zero.
    OwnKey,
    /// Serve reads from a cache. Wrong: a restarted node counts from zero.
    Memory,
    /// Store a version number with each node's count, which makes restarts safe. Batch the adds.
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

impl Share {
    /// Deprecated name of [`Self::next_version`].
    #[deprecated(since = "0.2.0", note = "renamed to `next_version`")]
    pub fn followed_by(self, total: u128) -> Share {
        self.next_version(total)
    }
}

/// The deprecated names that `hardened::share` re-exports.
pub mod share {
    use glomers::Context;

    use crate::share::{Share, read_share};

    /// Deprecated name of [`read_share`].
    #[deprecated(since = "0.2.0", note = "renamed to `read_share`")]
    pub async fn of(node: &str, cx: &Context) -> Share {
        read_share(node, cx).await
    }
}
