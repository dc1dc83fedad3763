//! Swarm tests, in which the cluster, the load and the faults are all generated from a seed.

use eddy_harness::nemesis::{Fault, Kill};
use eddy_harness::simulation::{Configuration, FaultKind, Run, Swarm, ms, secs};
use eddy_harness::workload;
use glomers::prelude::*;
use kafka::{Kafka, Settings};

/// Returns a *swarm*: a generator of random test configurations. The random faults exclude kills, because the solution
/// tolerates only the crash of a minority. Instead, [`run`] kills exactly one node.
///
/// Each run lasts 20 s, and the last 6 s are free of faults.
pub(crate) fn swarm() -> Swarm {
    Swarm::of(workload::Kafka)
        .nodes(2..=5)
        .clients_per_node(2..=3)
        .rate(50.0..=300.0)
        .latency_up_to(ms(20))
        .time_limit(secs(20), secs(6))
        .without(&[FaultKind::Kill])
}

/// Runs the solution in the given configuration. One node is killed at a random time, and restarts a second later.
pub(crate) fn run(config: &Configuration) -> Run {
    let settings = Settings::default();
    let kill_at = ms(config.rng().random_range(0..12_000));
    config
        .simulation()
        .nodes(config.nodes, move |cx: &Context| Kafka::new(cx, settings))
        .nemesis(Kill::one().between(kill_at, kill_at + secs(1)))
        .run(config.load())
}

#[test]
#[ignore = "a long search"]
fn random_faults_cause_no_loss_or_duplicates() {
    swarm().for_each(10, |config| {
        let run = run(config);
        run.assert_valid();
        assert_eq!(run.kills(), 1);
    });
}

#[test]
#[ignore = "a long search"]
fn same_seed_produces_same_messages() {
    swarm().assert_repeatable(2, run);
}
