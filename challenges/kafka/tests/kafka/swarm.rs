//! Swarm tests, in which the cluster, the load and the faults are all generated from a seed.

use eddy_harness::nemesis::{Fault, Kill, Target};
use eddy_harness::simulation::{Configuration, Run, Swarm, ms, secs};
use eddy_harness::workload;
use glomers::Disks;
use glomers::prelude::*;
use kafka::{Settings, Strategy};

/// Returns a *swarm*: a generator of random test configurations.
///
/// Each run lasts 20 s, and the last 6 s are free of faults.
pub(crate) fn swarm() -> Swarm {
    Swarm::of(workload::Kafka)
        .nodes(2..=5)
        .clients_per_node(2..=3)
        .rate(50.0..=300.0)
        .latency_up_to(ms(20))
        .time_limit(secs(20), secs(6))
}

/// Runs the solution in the given configuration. Besides its faults, all nodes are killed at a random time, and restart a
/// second later.
pub(crate) fn run(config: &Configuration) -> Run {
    let settings = Settings::default();
    let kill_at = ms(config.rng().random_range(0..12_000));
    config
        .simulation()
        .nodes(
            config.nodes,
            Disks::new(ms(2)).give_to(move |cx| Strategy::Hardened.node(cx, settings)),
        )
        .nemesis(Kill::of(Target::All).between(kill_at, kill_at + secs(1)))
        .run(config.load())
}

#[test]
#[ignore = "a long search"]
fn random_faults_cause_no_loss_or_duplicates() {
    swarm().for_each(10, |config| {
        let run = run(config);
        run.assert_valid();
        assert!(run.kills() >= config.nodes);
    });
}

#[test]
#[ignore = "a long search"]
fn same_seed_produces_same_messages() {
    swarm().assert_repeatable(2, run);
}
