//! The one-file Raft. `EDDY_SEEDS=2000` runs these tests on more seeds.

use clap::ValueEnum;
use eddy_bench::simulation::{Configuration, FaultKind, Run, Swarm, secs};
use eddy_bench::steering::Schedule;
use glomers::Context;
use lin_kv::Strategy;
use lin_kv::steps::watched::Watched;

use crate::attack::{Traffic, assert_survives};
use crate::cluster::{is_answered, operations};

/// When every node gets a write, in seconds. The swarm's faults end three seconds earlier.
const PROBE_AT: u64 = 14;

/// Every fault but kills, which need a disk.
fn swarm() -> Swarm {
    crate::swarm::swarm().without(&[FaultKind::Kill])
}

/// Runs a configuration, and asserts that every node serves requests again after the faults.
fn run_until_recovered(drawn: &Configuration) -> Run {
    let names: Vec<String> = (0..drawn.nodes).map(|node| format!("n{node}")).collect();
    let write = r#"{"type": "write", "key": "probe", "value": 1}"#;
    let probe = |node| {
        format!(r#"{{"at": {PROBE_AT}, "do": "request", "node": "{node}", "body": {write}}}"#)
    };
    let probes: Vec<String> = names.iter().map(probe).collect();
    let run = drawn
        .simulation()
        .nodes(drawn.nodes, |cx: &Context| Watched::new(cx))
        .commands(Schedule::parse(&probes.join("\n"), &names).expect("the schedule is valid"))
        .run(drawn.load().concurrency(4 * drawn.nodes));

    let answers: Vec<bool> = operations(&run)
        .filter(|(invocation, _)| invocation.time >= secs(PROBE_AT))
        .map(|(_, completion)| is_answered(completion))
        .collect();
    assert!(answers.len() >= drawn.nodes, "a node got no request");
    assert!(!answers.contains(&false), "the cluster did not recover");
    run
}

#[test]
fn adversary_breaks_neither_linearizability_nor_recovery() {
    assert_survives(swarm(), Traffic::BetweenNodes, run_until_recovered);
}

#[test]
fn random_faults_break_neither_linearizability_nor_recovery() {
    swarm().for_each(5, |drawn| run_until_recovered(drawn).assert_safe());
}

#[test]
fn small_raft_is_an_alias() {
    let parsed = Strategy::from_str("small-raft", false);
    assert_eq!(parsed, Ok(Strategy::Simple));
    assert_eq!(parsed, Ok(Strategy::SmallRaft));
}
