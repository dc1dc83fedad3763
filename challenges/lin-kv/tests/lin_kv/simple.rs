//! Tests the single-file Raft implementation in `src/simple.rs`. Set `EDDY_SEEDS=2000` to run the tests with more
//! seeds.

use std::time::Duration;

use clap::ValueEnum;
use eddy_bench::simulation::{Configuration, FaultKind, Run, Swarm};
use glomers::Context;
use lin_kv::Strategy;
use lin_kv::steps::watched::Watched;

use crate::attack::{Traffic, assert_survives};

/// The time allowed for recovery after a fault. It leaves room for several split votes before an election succeeds.
const RECOVERY_TIME: Duration = Duration::from_secs(5);

/// Returns a swarm (a generator of random test configurations) that never kills nodes. This Raft implementation has no
/// disk, so a killed node would lose its state.
fn swarm() -> Swarm {
    crate::swarm::swarm().without(&[FaultKind::Kill])
}

/// Runs a configuration, and asserts that the cluster serves requests again after the faults. `Watched` is a wrapper
/// that runs the Raft node and reports the node's state.
fn run_until_recovered(config: &Configuration) -> Run {
    let run = config
        .simulation()
        .nodes(config.nodes, |cx: &Context| Watched::new(cx))
        .check_convergence()
        .run(config.load().concurrency(4 * config.nodes));
    run.recovery().assert_within(RECOVERY_TIME);
    run
}

/// The adversary is a nemesis that watches the run and attacks the current leader.
#[test]
fn stays_linearizable_and_recovers_under_the_adversary() {
    assert_survives(swarm(), Traffic::BetweenNodes, run_until_recovered);
}

#[test]
fn stays_linearizable_and_recovers_under_random_faults() {
    swarm().for_each(5, |config| run_until_recovered(config).assert_safe());
}

#[test]
fn small_raft_is_an_alias_for_the_simple_strategy() {
    let parsed = Strategy::from_str("small-raft", false);
    assert_eq!(parsed, Ok(Strategy::Simple));
    assert_eq!(parsed, Ok(Strategy::SmallRaft));
}
