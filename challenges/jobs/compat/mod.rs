//! Public items that exist only for backward compatibility. Nothing else in this crate uses them.

use glomers::Random;
use tokio::time::Instant;

use crate::hardened::policy::{Candidate, Choice, Situation};

pub use crate::policy as steps;

impl Candidate {
    /// Deprecated name of [`Self::earliest_start`].
    #[deprecated(since = "0.2.0", note = "renamed to `earliest_start`")]
    pub fn start(&self, now: Instant) -> Instant {
        self.earliest_start(now)
    }

    /// Deprecated name of [`Self::reserve_slot`].
    #[deprecated(since = "0.2.0", note = "renamed to `reserve_slot`")]
    pub fn book(&mut self, now: Instant, units: u64) {
        self.reserve_slot(now, units)
    }
}

impl Situation<'_> {
    /// Deprecated name of [`Self::choose_min_by_key`].
    #[deprecated(since = "0.2.0", note = "renamed to `choose_min_by_key`")]
    pub fn least<K: Ord>(&self, rng: &mut Random<'_>, key: impl Fn(&Candidate) -> K) -> Choice {
        self.choose_min_by_key(rng, key)
    }
}

/// The deprecated names that `message` re-exports.
pub mod message {
    use crate::message::StatusQuery;

    /// Deprecated name of [`StatusQuery`].
    #[deprecated(since = "0.2.0", note = "renamed to `StatusQuery`")]
    pub type Ask = StatusQuery;
}
