//! Kept only for backward compatibility. The tests use `recovery`, which also varies the start, the latency and the load.

use std::sync::Mutex;
use std::time::Duration;

use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Outage, Simulation, for_seeds, ms, secs};

const OUTAGES: [Outage; 6] = [
    Outage::Deaf(secs(2)),
    Outage::Mute(secs(2)),
    Outage::Lag,
    Outage::Restart,
    Outage::Partition(secs(30)),
    Outage::Crash,
];

/// Times on a network whose messages take 10 ms.
#[derive(Debug, Default)]
pub struct Bounds {
    /// The time from the end of a fault until every node serves and has every value.
    pub recovery: Duration,
    /// The time until a majority serves while a minority is dead or cut off.
    pub failover: Duration,
}

/// Runs a short load, and then hits the idle cluster with every kind of outage in turn. Prints the worst times.
pub fn assert_recovers(
    bounds: &Bounds,
    cluster: impl Fn(Seed) -> Simulation + Sync,
    load: impl Fn() -> Load + Sync,
) {
    let worst = Mutex::new(Bounds::default());
    for_seeds(3, |seed| {
        let run = cluster(seed)
            .latency(Latency::constant(ms(10)))
            .outages(OUTAGES)
            .run(load().rate(20.0).time_limit(secs(4)));
        // In such a short load, every operation of one kind may fail by chance. For example, every read may come before
        // the first write. `assert_valid` would reject that run.
        run.assert_safe();
        let recovery = run.recovery();
        recovery.assert_within(bounds.recovery);
        recovery.assert_fails_over_within(bounds.failover);
        // Every outage but the lag and the restart has a failover.
        assert_eq!(recovery.failovers.len(), 4, "{recovery:?}");

        let mut worst = worst.lock().expect("no assertion holds the lock");
        let failovers = recovery
            .failovers
            .iter()
            .filter_map(|failover| failover.time);
        worst.recovery = worst.recovery.max(recovery.time);
        worst.failover = failovers.fold(worst.failover, Duration::max);
    });
    let worst = worst.into_inner().expect("no assertion holds the lock");
    // Cargo sets this variable to the package whose tests are running.
    let package = std::env::var("CARGO_PKG_NAME").unwrap_or_default();
    eprintln!("{package}: worst {worst:.2?}");
}
