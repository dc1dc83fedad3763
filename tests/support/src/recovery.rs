//! The test of the recovery bounds that each challenge's `DESIGN.md` states.

use std::fmt::Debug;
use std::time::Duration;

use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Outage, Simulation, ms, secs};
use eddy_harness::steering::Command;
use eddy_harness::warning::RecoveryStatus;

use crate::search::{Bound, search};

const OUTAGES: [Outage; 6] = [
    Outage::Deaf(secs(2)),
    Outage::Mute(secs(2)),
    Outage::Lag,
    Outage::Restart,
    Outage::Partition(secs(30)),
    Outage::Crash,
];

/// The operations per second in the official tests of most workloads.
const OFFICIAL_RATE: f64 = 100.0;

/// The operations per second from which the short load gives every checker enough to check.
const MIN_CHECKED_RATE: f64 = 20.0;

/// How long the load lasts before the outages.
const LOAD_DURATION: Duration = secs(2);

/// The bounds of one solution.
#[derive(Debug)]
pub struct Bounds {
    /// The time from the end of a fault until every node serves and has every value.
    pub recovery: Bound,
    /// The time until a majority serves while a minority is dead or cut off.
    pub failover: Bound,
}

impl Bounds {
    /// The bounds of the solutions that reply without waiting for another server. On Maelstrom's network, a request can
    /// still queue behind a message from another node.
    pub const ALWAYS_AVAILABLE: Self = Self {
        recovery: Bound::of(secs(4)),
        failover: Bound::of(ms(100)).plus_round_trips(1),
    };

    /// Returns the bounds of a solution that forwards requests to a leader. They grow with the cluster because Eddy asks
    /// one node after another, and retries a failed request only in its next round. A failover's round has one write per
    /// node. A recovery's round can have several reads per node, so its `round_trips_per_node` depend on the workload.
    pub const fn with_leader(node_count: usize, round_trips_per_node: u32) -> Self {
        let node_count = node_count as u32;
        Self {
            recovery: Bound::of(secs(3)).plus_round_trips(round_trips_per_node * node_count),
            failover: Bound::of(secs(4)).plus_round_trips(2 * node_count),
        }
    }
}

/// Runs a short load, and then hits the idle cluster with every kind of outage in turn. `cluster` gets each of the `cases`,
/// such as cluster sizes. Prints the worst times.
pub fn assert_recovers<Case: Debug + Sync>(
    bounds: &Bounds,
    cases: &[Case],
    cluster: impl Fn(Seed, &Case) -> Simulation + Sync,
    load: impl Fn(&Case) -> Load + Sync,
) {
    search(3, OFFICIAL_RATE, cases, |trial, case| {
        let cluster = cluster(trial.seed, case).outages(OUTAGES);
        let run = trial
            .conditions
            .run(cluster, load(case), LOAD_DURATION, end_marker());
        let (recovery, latency) = (run.recovery(), trial.conditions.latency);
        assert!(recovery.status <= RecoveryStatus::Slow, "{recovery:?}");
        trial.assert_within("recovery", recovery.time, bounds.recovery.at(latency));
        // Every outage but the lag and the restart has a failover.
        assert_eq!(recovery.failovers.len(), 4, "{recovery:?}");
        for failover in &recovery.failovers {
            let time = failover.time.unwrap_or(Duration::MAX);
            trial.assert_within("failover", time, bounds.failover.at(latency));
        }
        // Checkers reject a history in which too little happened. The recovery check makes writes of its own.
        if trial.conditions.rate >= MIN_CHECKED_RATE {
            run.assert_safe();
        }
    });
}

/// Returns a fault without any effect, at the end of the load. Eddy counts the first recovery from the last fault or the
/// last successful request, so the time in which no client sent anything would otherwise be part of it.
fn end_marker() -> [(Duration, Command); 2] {
    let (at, node) = (LOAD_DURATION - ms(1), "n0".to_owned());
    [
        (at, Command::Pause { node: node.clone() }),
        (at, Command::Resume { node }),
    ]
}
