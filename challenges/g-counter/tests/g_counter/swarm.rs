//! Tests the grow-only counter with clusters, loads and faults generated from a seed.

use eddy_bench::simulation::{Configuration, FaultKind, Run, Swarm};
use eddy_bench::workload;
use g_counter::{Ack, GCounter};
use glomers::Context;

/// Returns a swarm (a generator of random test configurations). It has no faults on the links between nodes, because
/// the nodes do not communicate with each other.
pub fn swarm() -> Swarm {
    Swarm::of(workload::GCounter).without(&FaultKind::OF_LINKS)
}

pub fn run(config: &Configuration) -> Run {
    let counter = |_: &Context| GCounter::new(Ack::SeqKv, Ack::SeqKv.period());
    let simulation = config.simulation().nodes(config.nodes, counter);
    simulation.run(config.load())
}

/// In some runs no add is acknowledged, which `assert_valid` would reject. `assert_safe` does not require progress.
#[test]
fn sum_is_correct_under_random_faults() {
    swarm().for_each(10, |config| run(config).assert_safe());
}

#[test]
fn same_seed_produces_same_messages() {
    swarm().assert_repeatable(2, run);
}
