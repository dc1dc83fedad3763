//! Swarm tests. A swarm test performs many short runs, and generates each run's cluster, network and faults from a
//! seed.

use eddy_harness::simulation::{Configuration, Run, Swarm, ms, secs};
use eddy_harness::workload;
use glomers::prelude::*;
use raft::Options;
use txn_list_append::{REQUEST_TIMEOUT, Strategy};

use glomers::Disks;
use raft_test_support::disk_loss::DiskLoss;

/// Returns a swarm of 15-second runs. The last 4 seconds of each run are free of faults.
pub(crate) fn swarm() -> Swarm {
    Swarm::of(workload::TxnListAppend)
        .rate(50.0..=150.0)
        .latency_up_to(ms(30))
        .time_limit(secs(15), secs(4))
}

pub(crate) fn run(config: &Configuration, strategy: Strategy) -> Run {
    run_with_disk_loss(config, strategy, &DiskLoss::default())
}

fn run_with_disk_loss(config: &Configuration, strategy: Strategy, disk_loss: &DiskLoss) -> Run {
    let sync_time = ms(config.rng().random_range(0..5));
    let disks = Disks::new(sync_time);
    let node_disk_loss = disk_loss.clone();
    let make_node = move |cx: &Context| {
        let options = Options {
            start_mode: Some(node_disk_loss.attach(cx, &disks)),
            ..Options::with_request_timeout(REQUEST_TIMEOUT)
        };
        strategy.node(cx, options)
    };
    disk_loss
        .simulation(config)
        .nodes(config.nodes, make_node)
        .note(format_args!("syncs of {sync_time:?}"))
        .run(config.load())
}

/// In these runs, a crash discards any writes that were not synced to disk. Severe faults may prevent all transactions
/// from succeeding, so the test checks only safety, not progress.
#[test]
#[ignore = "a long search"]
fn random_faults_preserve_strict_serializability() {
    swarm().for_each(10, |config| run(config, Strategy::Hardened).assert_safe());
}

#[test]
#[ignore = "a long search"]
fn same_seed_gives_same_messages() {
    swarm().assert_repeatable(2, |config| run(config, Strategy::Hardened));
}

#[test]
#[ignore = "a long search"]
fn random_faults_with_disk_loss_preserve_strict_serializability() {
    swarm().nodes(3..=5).for_each(6, |config| {
        let disk_loss = DiskLoss::sample(config, 0..config.nodes);
        run_with_disk_loss(config, Strategy::Hardened, &disk_loss).assert_safe();
        disk_loss.assert_occurred();
    });
}
