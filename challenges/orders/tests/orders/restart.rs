//! Tests how much of its log a node replays when it restarts.

use eddy_bench::simulation::Simulation;
use orders::Options;
use raft::Disks;

use crate::cluster::{SYNC_TIME, Strategy, load, node_factory};
use crate::on_disk::{ShardSummary, read_log};

/// The log begins with the snapshots of all shards, so a restarted node applies only entries that came
/// after them.
#[test]
fn restart_replays_only_post_snapshot_entries() {
    let disks = Disks::new(SYNC_TIME);
    let options = Options {
        log_bytes_min: 20_000,
        ..Options::default()
    };
    let run = Simulation::new(1)
        .nodes(3, node_factory(Strategy::Sharded, options, disks.clone()))
        .run(load());
    run.assert_valid();
    for node in ["n0", "n1", "n2"] {
        let shards = read_log(&disks, node);
        eprintln!("{node}: {shards:?}");
        assert_eq!(shards.len(), 8);
        let sum = |count: fn(&ShardSummary) -> u64| shards.values().map(count).sum::<u64>();
        let (snapshot_entries, entries_before, entries_after) = (
            sum(|summary| summary.snapshot_index),
            sum(|summary| summary.entries_before_snapshot),
            sum(|summary| summary.entries_after_snapshot),
        );
        assert_eq!(
            entries_before, 0,
            "{node} replays what its snapshots include"
        );
        assert!(
            snapshot_entries > 100,
            "{node} has snapshots of {snapshot_entries} entries only"
        );
        assert!(
            entries_after < snapshot_entries,
            "{node} replays {entries_after} of {snapshot_entries} entries"
        );
    }
}
