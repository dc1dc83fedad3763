//! Swarm tests: many short runs, each with a cluster, a network and faults that are generated from a seed.

use eddy_bench::simulation::{Configuration, Run, Swarm, ms, secs};
use eddy_bench::workload;
use glomers::prelude::*;
use raft::{Disks, Options};
use txn_list_append::{REQUEST_TIMEOUT, Strategy};

pub fn swarm() -> Swarm {
    Swarm::of(workload::TxnListAppend)
        .rate(50.0..=150.0)
        .latency_up_to(ms(30))
        .time_limit(secs(15), secs(4))
}

pub fn run(config: &Configuration, strategy: Strategy) -> Run {
    let sync_time = ms(config.rng().random_range(0..5));
    let disks = Disks::new(sync_time);
    let make_node = move |cx: &Context| {
        let disk = || Ok(disks.open(cx.id(), &mut cx.rng()));
        strategy.node(cx, disk, Options::with_request_timeout(REQUEST_TIMEOUT))
    };
    config
        .simulation()
        .nodes(config.nodes, make_node)
        .note(format_args!("syncs of {sync_time:?}"))
        .run(config.load())
}

/// Crashes lose unsynced bytes. Under severe faults, a run may have no successful transaction, so only safety is
/// checked.
#[test]
fn random_faults_preserve_strict_serializability() {
    swarm().for_each(10, |config| run(config, Strategy::Raft).assert_safe());
}

#[test]
fn same_seed_gives_same_messages() {
    swarm().assert_repeatable(2, |config| run(config, Strategy::Raft));
}
