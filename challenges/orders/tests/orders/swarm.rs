//! Swarm tests of the sharded strategy. A swarm test performs many short runs, and generates each run's cluster and
//! faults from a seed.

use eddy_harness::check::{Analysis, Verdict};
use eddy_harness::simulation::{Configuration, Run, Swarm, ms, secs};
use eddy_harness::workload::{self, OrdersAnalysis};
use glomers::{Context, Disks};
use orders::Options;
use orders::archive::MemoryFiles;
use rand::RngExt;

use crate::cluster::{SYNC_TIME, Strategy};
use raft_test_support::disk_loss::DiskLoss;

/// Returns a swarm of 15-second runs. The last 4 seconds of each run are free of faults.
pub(crate) fn swarm() -> Swarm {
    Swarm::of(workload::Orders)
        .nodes(2..=7)
        .latency_up_to(ms(30))
        .time_limit(secs(15), secs(4))
}

/// Runs a cluster that uses `strategy`. The nodes' options are random:
///
/// - The Raft log is compacted while it is still small, so snapshots are frequent.
/// - Orders that receive no requests are soon evicted from memory.
/// - Up to two spare nodes join the cluster during the run.
/// - In half of the runs, the cluster replaces unresponsive nodes, even if they are merely slow.
///
/// A crash discards any writes that were not synced to disk.
pub(crate) fn run(config: &Configuration, strategy: Strategy) -> Run {
    run_with_disk_loss(config, strategy, &DiskLoss::default())
}

fn run_with_disk_loss(config: &Configuration, strategy: Strategy, disk_loss: &DiskLoss) -> Run {
    let mut rng = config.rng();
    let sync_time = ms(rng.random_range(0..10));
    let options = Options {
        shards: rng.random_range(1..=16),
        log_bytes_min: rng.random_range(1_000..50_000),
        spares: rng.random_range(0..=2),
        join_interval: ms(rng.random_range(0..4_000)),
        replace_after: rng
            .random_bool(0.5)
            .then(|| ms(rng.random_range(200..4_000))),
        idle: ms(rng.random_range(0..3_000)),
        ..Options::default()
    };
    let note = format!(
        "syncs of {sync_time:?}, {} shards, logs from {} bytes, {} spares every {:?}, replacement \
         after {:?}, idle after {:?}",
        options.shards,
        options.log_bytes_min,
        options.spares,
        options.join_interval,
        options.replace_after,
        options.idle
    );
    let disks = Disks::new(sync_time);
    let files = MemoryFiles::new(SYNC_TIME);
    // If one of two initial nodes loses its disk at once and may only rejoin, the other cannot found the cluster.
    let node_disk_loss = if config.nodes == options.spares + 2 {
        disk_loss.clone().without_start_modes()
    } else {
        disk_loss.clone()
    };
    let make_node = move |cx: &Context| {
        let options = Options {
            start_mode: Some(node_disk_loss.attach(cx, &disks)),
            ..options.clone()
        };
        let node_files = files.of(&node_disk_loss.disk_name(cx));
        strategy.node(cx, node_files, &options)
    };
    let simulation = disk_loss
        .simulation(config)
        .nodes(config.nodes, make_node)
        .note(note);
    simulation.run(config.load())
}

#[test]
#[ignore = "a long search"]
fn stock_and_orders_stay_consistent_under_random_faults() {
    swarm().for_each(10, |config| {
        let run = run(config, Strategy::Hardened);
        // Frequent kills (two per second) can keep a two-node cluster from completing any sale. Such a run has nothing
        // to check, so skip it. An aborted run is never skipped.
        let is_checkable = config.nodes > 2 || run.failure().is_some() || !has_sold_nothing(&run);
        if is_checkable {
            run.assert_safe();
        }
    });
}

/// Returns whether the run completed no sale. The checker's verdict for such a run is `Unknown`.
pub(crate) fn has_sold_nothing(run: &Run) -> bool {
    let analysis: Option<&OrdersAnalysis> = run.results().workload_as();
    analysis.is_some_and(|analysis| analysis.verdict() == Verdict::Unknown)
}

#[test]
#[ignore = "a long search"]
fn same_seed_produces_identical_messages() {
    swarm().assert_repeatable(1, |config| run(config, Strategy::Hardened));
}

/// Node n0 keeps its disk, because with two spares among three nodes it begins as the only replica.
#[test]
#[ignore = "a long search"]
fn stock_and_orders_stay_consistent_under_random_faults_with_disk_loss() {
    swarm().nodes(3..=5).for_each(6, |config| {
        let disk_loss = DiskLoss::sample(config, 1..config.nodes);
        run_with_disk_loss(config, Strategy::Hardened, &disk_loss).assert_safe();
        disk_loss.assert_occurred();
    });
}
