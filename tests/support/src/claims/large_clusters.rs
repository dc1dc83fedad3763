//! Tests the recovery bounds of `docs/guarantees.md` in clusters that are larger than those of a challenge's
//! `recovery.rs`.

use eddy_harness::simulation::Simulation;

use super::Challenge;
use crate::recovery::{Bounds, assert_recovers};

const NODE_COUNTS: [usize; 2] = [9, 25];

/// Asserts that the hardened solution recovers within `bounds`.
pub fn assert_bounds(challenge: &Challenge, bounds: &Bounds) {
    let hardened = challenge.step("hardened");
    let cluster = |seed, &node_count: &usize| {
        Simulation::new(seed).nodes(node_count, hardened.node_factory())
    };
    let load = |node_count: &usize| challenge.load().concurrency(2 * node_count);
    assert_recovers(bounds, &NODE_COUNTS, cluster, load);
}
