//! The recovery bounds that `docs/guarantees.md` states, and their test.
//!
//! Each bound adds up the protocol's timeouts, and rounds the sum up generously. If a seed exceeds a bound, look for a bug
//! or for a timeout that the sum lacks. Don't adjust the bound to the seed.

use std::fmt::Debug;
use std::time::Duration;

use eddy_harness::run::warning::RecoveryStatus;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Outage, Simulation, ms, secs};
use eddy_harness::steering::Command;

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
    failover: Bound,
}

impl Bounds {
    /// The bounds of the solutions that reply without waiting for another node.
    ///
    /// In `dissemination`, a restart takes longest: 5 s of waiting for the cluster, 1.4 s until a leaf gives up on its hub,
    /// and a round of up to 2 s. After a partition of 30 s, a backoff of 3 s precedes that round. g-counter needs the same
    /// wait and one refresh. The failover here covers only replies, which wait for no timeout. `claims::delivery` checks
    /// that writes spread.
    pub const ALWAYS_AVAILABLE: Self = Self {
        recovery: Bound::fast_and_slow(secs(15), secs(20)),
        failover: Bound::of(secs(1)),
    };

    /// The bounds of the solutions with leaders, on up to 7 nodes.
    ///
    /// Raft needs 2.4 s for three elections, after at most 5 s of waiting for the cluster. kafka replaces a node after at
    /// most 5 s. A request to the old leader takes another second to time out. The slow network adds 10 s, which pay for 50
    /// round trips: the protocol's, and those of a client that tries one node after another.
    pub const WITH_LEADER: Self = Self {
        recovery: Bound::fast_and_slow(secs(10), secs(20)),
        failover: Bound::fast_and_slow(secs(10), secs(20)),
    };

    /// The same on up to 25 nodes. The timeouts are equal, but reading everything back from every node takes longer.
    pub const LARGE_WITH_LEADER: Self = Self {
        recovery: Bound::fast_and_slow(secs(15), secs(60)),
        ..Self::WITH_LEADER
    };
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
        let recovery = run.recovery();
        let latency = trial.conditions.latency;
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
    let at = LOAD_DURATION - ms(1);
    let node = "n0".to_owned();
    [
        (at, Command::Pause { node: node.clone() }),
        (at, Command::Resume { node }),
    ]
}
