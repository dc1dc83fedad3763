//! Tests lin-kv under randomly generated configurations.

use eddy_harness::simulation::{Configuration, Run, Swarm, ms, secs};
use eddy_harness::workload;
use glomers::prelude::*;
use lin_kv::{REQUEST_TIMEOUT, Strategy};
use raft::Options;

use glomers::Disks;
use raft_test_support::disk_loss::DiskLoss;

/// Returns a *swarm*, a generator of random test configurations (cluster size, load, network and faults).
pub(crate) fn swarm() -> Swarm {
    let fault_free_tail = secs(4);
    Swarm::of(workload::LinKv)
        .rate(50.0..=150.0)
        .latency_up_to(ms(30))
        .time_limit(secs(15), fault_free_tail)
}

pub(crate) fn run(config: &Configuration, strategy: Strategy) -> Run {
    run_with_disk_loss(config, strategy, &DiskLoss::default())
}

fn run_with_disk_loss(config: &Configuration, strategy: Strategy, disk_loss: &DiskLoss) -> Run {
    let mut rng = config.rng();
    let sync_duration = ms(rng.random_range(0..5));
    let disks = Disks::new(sync_duration);
    let mut options = Options::with_request_timeout(REQUEST_TIMEOUT);
    options.log_bytes_min = rng.random_range(1_000..50_000);
    options.raft.message_bytes_max = rng.random_range(200..20_000);
    let note = format!(
        "syncs of {sync_duration:?}, logs from {} bytes, messages up to {} bytes",
        options.log_bytes_min, options.raft.message_bytes_max
    );
    let node_disk_loss = disk_loss.clone();
    let make_node = move |cx: &Context| {
        let start_mode = Some(node_disk_loss.attach(cx, &disks));
        strategy.node(
            cx,
            raft::Options {
                start_mode,
                ..options.clone()
            },
        )
    };
    let simulation = disk_loss
        .simulation(config)
        .nodes(config.nodes, make_node)
        .note(note);
    let simulation = match strategy {
        Strategy::Hardened => simulation.require_failover(),
        _ => simulation,
    };
    // The workload needs an even number of clients per node, because half of each node's clients only read.
    let client_count = 2 * config.nodes * rng.random_range(1..=5);
    simulation.run(config.load().concurrency(client_count))
}

/// In these runs, a crashed node loses the bytes that it has not synced to disk. The log has a low size limit, so
/// snapshots are frequent. Messages also have a low size limit, so each snapshot is sent in several chunks. The test
/// checks only safety, because some operations may never succeed under severe faults.
#[test]
#[ignore = "a long search"]
fn random_faults_preserve_linearizability() {
    swarm().for_each(10, |config| run(config, Strategy::Hardened).assert_safe());
}

#[test]
#[ignore = "a long search"]
fn same_seed_gives_same_messages() {
    swarm().assert_repeatable(2, |config| run(config, Strategy::Hardened));
}

#[test]
#[ignore = "a long search"]
fn random_faults_with_disk_loss_preserve_linearizability() {
    swarm().nodes(3..=5).for_each(6, |config| {
        let disk_loss = DiskLoss::sample(config, 0..config.nodes);
        run_with_disk_loss(config, Strategy::Hardened, &disk_loss).assert_safe();
        disk_loss.assert_occurred();
    });
}
