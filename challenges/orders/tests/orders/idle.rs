//! Tests that idle orders move from memory to the archive on disk, and are restored when they are requested.

use eddy_bench::nemesis::{Fault, Kill};
use eddy_bench::net::Latency;
use eddy_bench::simulation::{Run, Simulation, for_seeds, ms, secs};
use orders::Options;
use orders::archive::MemoryFiles;
use raft::Disks;

use crate::cluster::{LATENCY, SYNC_TIME, Strategy, load, node_factory_with_files};
use crate::on_disk::{ShardSummary, read_log};

/// The disks of a test cluster. The cluster compacts its logs early, and treats an order as idle after half a second.
struct Storage {
    disks: Disks,
    files: MemoryFiles,
}

impl Storage {
    fn new() -> Self {
        Self {
            disks: Disks::new(SYNC_TIME),
            files: MemoryFiles::new(SYNC_TIME),
        }
    }

    fn simulation(&self, seed: impl Into<eddy_bench::seed::Seed>, nodes: usize) -> Simulation {
        let options = Options {
            idle: ms(500),
            log_bytes_min: 20_000,
            ..Options::default()
        };
        let (disks, files) = (self.disks.clone(), self.files.clone());
        let make_node = node_factory_with_files(Strategy::Sharded, options, disks, files);
        let simulation = Simulation::new(seed).nodes(nodes, make_node);
        simulation.latency(Latency::constant(LATENCY))
    }

    /// Returns the number of records (orders and restocks) in the snapshots of a node.
    fn records_in_snapshots(&self, node: &str) -> usize {
        let shards = read_log(&self.disks, node);
        shards
            .values()
            .map(|summary: &ShardSummary| summary.records)
            .sum()
    }
}

fn count_orders(run: &Run) -> usize {
    let pairs = run.history().pairs();
    pairs
        .filter(|(invocation, _)| invocation.f == "order")
        .count()
}

/// A snapshot contains the records that were in memory when it was taken, so a small snapshot shows that most orders
/// were archived. The workload's final reads then request every order from every node, which must read the archive.
#[test]
fn idle_orders_are_archived_and_restored_on_request() {
    let storage = Storage::new();
    let run = storage
        .simulation(1, 3)
        .run(load().rate(200.0).concurrency(50).time_limit(secs(20)));
    run.assert_valid();
    let order_count = count_orders(&run);
    for node in ["n0", "n1", "n2"] {
        let (records, bytes) = (
            storage.records_in_snapshots(node),
            storage.files.bytes(node),
        );
        eprintln!(
            "{node}: {order_count} orders, {records} records in snapshots, {bytes} bytes outside"
        );
        assert!(records < order_count / 5, "{records} records in memory");
        assert!(
            bytes > 50 * order_count,
            "{bytes} bytes of {order_count} orders"
        );
    }
    assert!(storage.files.reads() > 0, "nothing was read");
}

/// Nodes are killed while they write archive files and rewrite logs. After a restart, a node needs entries that the
/// other nodes have already compacted into snapshots and archives.
#[test]
fn archived_orders_survive_kills() {
    for_seeds(2, |seed| {
        let storage = Storage::new();
        let run = storage
            .simulation(seed, 5)
            .nemesis(Kill::one().every(secs(2)))
            .run(load().rate(100.0));
        run.assert_valid();
        assert!(run.kills() > 0, "no node was killed");
        let bytes = (0..5).map(|node| storage.files.bytes(&format!("n{node}")));
        assert!(bytes.sum::<usize>() > 10_000, "few orders left memory");
    });
}
