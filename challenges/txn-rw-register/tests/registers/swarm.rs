//! Swarm tests, which consist of many short runs. Each run generates its cluster, network and faults from a seed.

use eddy_harness::simulation::{Configuration, Run, Swarm, ms};
use eddy_harness::workload;
use glomers::Disks;
use glomers::prelude::*;
use txn_rw_register::Strategy;

use crate::load::{assert_no_partial_transactions, txn_load};

pub(crate) fn swarm() -> Swarm {
    Swarm::of(workload::TxnRwRegister)
        .rate(50.0..=150.0)
        .latency_up_to(ms(200))
}

pub(crate) fn run(config: &Configuration) -> Run {
    // The nodes replicate their writes in rounds, one round per interval.
    let round_interval = ms(config.rng().random_range(1..500));
    config
        .simulation()
        .nodes(
            config.nodes,
            Disks::new(ms(2)).give_to(move |cx| Strategy::Hardened.node(cx, round_interval)),
        )
        .note(format_args!("rounds of {round_interval:?}"))
        // `load_like` copies the generated client count, rate and time limit into the transaction workload.
        .run(config.load_like(txn_load("monotonic-atomic-view")))
}

#[test]
#[ignore = "a long search"]
fn reads_are_atomic_under_random_faults() {
    swarm().for_each(10, |config| {
        assert_no_partial_transactions(&run(config));
    });
}

#[test]
#[ignore = "a long search"]
fn same_seed_produces_identical_messages() {
    swarm().assert_repeatable(2, run);
}
