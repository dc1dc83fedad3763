//! The conditions that a search varies, because no stated bound may depend on them without saying so.

use std::time::Duration;

use eddy_harness::simulation::ms;
use rand::seq::IndexedRandom;
use rand::{Rng, RngExt};

#[derive(Clone, Copy, Debug)]
pub(crate) struct Conditions {
    pub size: usize,
    /// The longest one-way delay of a message between nodes.
    pub latency: Duration,
    /// Whether each message takes a random part of `latency`, so that messages overtake each other.
    pub has_jitter: bool,
    pub sync_time: Duration,
    /// The number of writes per second, each at a random node.
    pub rate: u32,
    /// Whether a node gets a request as soon as it starts. Otherwise it waits for a message, or for 5 s.
    pub is_warm: bool,
}

impl Conditions {
    pub(super) fn sample(rng: &mut impl Rng) -> Self {
        let latencies = [0, 100, rng.random_range(1..10), rng.random_range(10..100)];
        Self {
            size: *[3, 5].choose(rng).expect("not empty"),
            latency: ms(*latencies.choose(rng).expect("not empty")),
            has_jitter: rng.random(),
            sync_time: ms(rng.random_range(0..=2)),
            rate: *[0, 0, 1, 5, 20, 100].choose(rng).expect("not empty"),
            is_warm: rng.random(),
        }
    }

    pub(crate) fn round_trip(&self) -> Duration {
        2 * self.latency
    }
}
