//! Tests how many log entries a node must replay when it restarts.

use eddy_harness::simulation::Simulation;
use glomers::Disks;
use orders::Options;

use crate::cluster::{SYNC_TIME, Strategy, load, node_factory};
use crate::on_disk::{ShardSummary, read_log};

/// A node's log file begins with a snapshot of each shard (a group of products). The file omits the entries that those
/// snapshots cover. A restarted node therefore replays only newer entries.
#[test]
fn restart_replays_only_post_snapshot_entries() {
    let disks = Disks::new(SYNC_TIME);
    let options = Options {
        // Lower the size threshold for compacting the log, so that the nodes take snapshots during the run.
        log_bytes_min: 20_000,
        ..Options::default()
    };
    let run = Simulation::new(1)
        .nodes(3, node_factory(Strategy::Hardened, options, disks.clone()))
        .run(load());
    run.assert_valid();
    for node in ["n0", "n1", "n2"] {
        let shards = read_log(&disks, node);
        eprintln!("{node}: {shards:?}");
        // By default, there are 8 shards.
        assert_eq!(shards.len(), 8);
        let sum = |count: fn(&ShardSummary) -> u64| shards.values().map(count).sum::<u64>();
        let covered_entries = sum(|summary| summary.snapshot_index);
        let redundant_entries = sum(|summary| summary.entries_covered_by_snapshot);
        let newer_entries = sum(|summary| summary.entries_after_snapshot);
        assert_eq!(
            redundant_entries, 0,
            "{node} would replay entries that its snapshots already cover"
        );
        assert!(
            covered_entries > 100,
            "the snapshots of {node} cover only {covered_entries} entries"
        );
        assert!(
            newer_entries < covered_entries,
            "{node} would replay {newer_entries} entries, and its snapshots cover only {covered_entries}"
        );
    }
}
