//! Swarm tests, which run many random configurations. Each run's seed determines its cluster, network and faults.

use eddy_harness::simulation::{Configuration, Run, Swarm, ms, secs};
use eddy_harness::workload;
use glomers::Disks;
use glomers::prelude::*;
use pn_counter::Strategy;

/// Returns a *swarm*, a generator of random test configurations.
pub(crate) fn swarm() -> Swarm {
    Swarm::of(workload::PnCounter)
        .nodes(1..=9)
        .latency_up_to(ms(300))
        // Clients send requests for 20 s, and the last 5 s are free of faults.
        .time_limit(secs(20), secs(5))
}

/// Runs `PnCounter` nodes in the given configuration, with a random interval between gossip rounds.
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
fn sum_is_correct_under_random_faults() {
    swarm().for_each(10, |config| run(config).assert_valid());
}

#[test]
#[ignore = "a long search"]
fn same_seed_produces_same_messages() {
    swarm().assert_repeatable(2, run);
}
