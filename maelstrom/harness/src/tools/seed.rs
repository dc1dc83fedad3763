//! The seed of a run, and the random streams derived from it.
//!
//! A run has one [`Seed`]. Each component that needs randomness has its own *stream* (random number generator), which
//! is derived from the seed and the component's name. Sampling an extra value in one component therefore does not
//! change the values that other components get.

use std::fmt;

use glomers::stable_hash_with;
use rand::{Rng, SeedableRng};
pub use rand_chacha::ChaCha8Rng;

/// The number that determines every random choice of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Seed(pub u64);

impl Seed {
    /// Generates a seed from the operating system's entropy.
    pub fn from_entropy() -> Seed {
        // Use only 32 bits, so that the seed is short enough to type.
        Seed(u64::from(rand::make_rng::<ChaCha8Rng>().next_u32()))
    }

    /// Returns the random stream for the component called `name`. The same seed and name always give the same stream.
    pub fn stream(self, name: &str) -> ChaCha8Rng {
        ChaCha8Rng::seed_from_u64(self.derive(name).0)
    }

    /// Derives a separate seed for the component called `name`.
    pub fn derive(self, name: &str) -> Seed {
        Seed(stable_hash_with(self.0, name.as_bytes()))
    }
}

impl fmt::Display for Seed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}

impl From<u64> for Seed {
    fn from(seed: u64) -> Seed {
        Seed(seed)
    }
}
