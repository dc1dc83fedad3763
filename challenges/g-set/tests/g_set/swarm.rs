//! Swarm tests, in which the cluster, the network and the faults are all generated from a seed.

use eddy_harness::simulation::{Configuration, Run, Swarm, ms, secs};
use eddy_harness::workload;
use g_set::Strategy;
use glomers::Disks;
use glomers::prelude::*;

/// Returns a swarm (a generator of random test configurations).
///
/// Each run lasts 20 s, and the last 5 s are free of faults.
pub(crate) fn swarm() -> Swarm {
    Swarm::of(workload::GSet)
        .nodes(1..=9)
        .latency_up_to(ms(300))
        .time_limit(secs(20), secs(5))
}

/// Runs `GSet` nodes in the given configuration. The interval between their gossip rounds is chosen at random.
pub(crate) fn run(config: &Configuration) -> Run {
    let round = ms(config.rng().random_range(1..1000));
    config
        .simulation()
        .nodes(
            config.nodes,
            Disks::new(ms(2)).give_to(move |cx| Strategy::Hardened.node(cx, round)),
        )
        .note(format_args!("{round:?}"))
        .run(config.load())
}

#[test]
#[ignore = "a long search"]
fn elements_survive_random_faults() {
    swarm().for_each(10, |config| run(config).assert_valid());
}

#[test]
#[ignore = "a long search"]
fn same_seed_produces_same_messages() {
    swarm().assert_repeatable(2, run);
}
