//! Tests the archiving of idle orders. An order is *idle* if no request has used it for a while. A node moves idle
//! orders from memory to an archive on disk, and loads an order again when a request needs it.

use eddy_harness::nemesis::{Fault, Kill};
use eddy_harness::net::Latency;
use eddy_harness::simulation::{Run, Simulation, for_seeds, ms, secs};
use glomers::Disks;
use orders::Options;
use orders::archive::MemoryFiles;

use crate::cluster::{LATENCY, SYNC_TIME, Strategy, load, node_factory_with_files};
use crate::on_disk::{ShardSummary, read_log};

/// The simulated storage of a test cluster: `disks` holds the Raft logs and snapshots, and `files` holds the archives.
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

    /// Returns a simulated cluster that uses this storage. The nodes compact their Raft logs more often than usual, and
    /// treat an order as idle after half a second.
    fn simulation(&self, seed: impl Into<eddy_harness::seed::Seed>, nodes: usize) -> Simulation {
        let options = Options {
            idle: ms(500),
            log_bytes_min: 20_000,
            ..Options::default()
        };
        let disks = self.disks.clone();
        let files = self.files.clone();
        let make_node = node_factory_with_files(Strategy::Hardened, options, disks, files);
        let simulation = Simulation::new(seed).nodes(nodes, make_node);
        simulation.latency(Latency::constant(LATENCY))
    }

    /// Returns the number of records in a node's snapshots. A *record* is a customer order or a restocking request.
    fn records_in_snapshots(&self, node: &str) -> usize {
        let shards = read_log(&self.disks, node);
        shards
            .values()
            .map(|summary: &ShardSummary| summary.shop_record_count)
            .sum()
    }
}

fn count_orders(run: &Run) -> usize {
    run.history()
        .pairs()
        .filter(|(invocation, _)| invocation.f == "order")
        .count()
}

/// A snapshot contains only the records that were in memory, so a small snapshot shows that most orders were archived.
/// At the end of the run, the clients ask every node for every order, which forces the nodes to read their archives.
#[test]
fn idle_orders_are_archived_and_restored_on_request() {
    let storage = Storage::new();
    let run = storage
        .simulation(1, 3)
        .run(load().rate(200.0).concurrency(50).time_limit(secs(10)));
    run.assert_valid();
    let order_count = count_orders(&run);
    for node in ["n0", "n1", "n2"] {
        let records = storage.records_in_snapshots(node);
        let bytes = storage.files.bytes(node);
        eprintln!(
            "{node}: {order_count} orders, {records} records in snapshots, {bytes} bytes outside"
        );
        assert!(records < order_count / 5, "{records} records in memory");
        assert!(
            // The archive should hold more than 50 bytes per order.
            bytes > 50 * order_count,
            "{bytes} bytes of {order_count} orders"
        );
    }
    assert!(storage.files.reads() > 0, "nothing was read");
}

/// The nemesis kills nodes while they are writing archive files and compacting their Raft logs. A restarted node must
/// then catch up, although the other nodes have already compacted the log entries that it missed.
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
