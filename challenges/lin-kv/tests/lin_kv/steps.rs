//! Tests the strengths and weaknesses of each `Strategy`. The strategies are the implementations that the lin-kv lesson
//! presents, from the simplest to full Raft.

use std::time::Duration;

use eddy_harness::check::Verdict;
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Run, Simulation, for_seeds, ms, secs};
use eddy_harness::steering::Schedule;
use glomers::{Context, Disks};
use lin_kv::Strategy;

use crate::cluster::{LATENCY, SYNC_TIME, is_answered, load, node_of, operations, options};

/// An empty fault schedule. In the schedules below, each line is a command, and `at` is its time in seconds.
const NO_FAULTS: &str = "";

/// Node n0 crashes and later restarts.
const CRASH: &str = r#"
    {"at": 3, "do": "kill", "node": "n0"}
    {"at": 7, "do": "restart", "node": "n0"}
"#;

/// Node n0 is cut off from the other nodes, but not from its clients. Meanwhile, one client overwrites a key on the
/// other side, and another reads it from n0.
const PARTITION: &str = r#"
    {"at": 2, "do": "request", "node": "n0", "body": {"type": "write", "key": "x", "value": 1}}
    {"at": 3, "do": "cut", "groups": [["n0"], ["n1", "n2"]]}
    {"at": 5.5, "do": "request", "node": "n1", "body": {"type": "write", "key": "x", "value": 2}}
    {"at": 6.5, "do": "request", "node": "n0", "body": {"type": "read", "key": "x"}}
    {"at": 7, "do": "heal"}
"#;

/// While n2 is cut off, n0 and n1 store the value 2 and then crash. Node n0 restarts at once, but n1 restarts late. If
/// n0 has lost its log, it can vote for n2. Then n2 becomes the leader without having seen the value 2.
const MAJORITY_CRASH: &str = r#"
    {"at": 2, "do": "request", "node": "n0", "body": {"type": "write", "key": "x", "value": 1}}
    {"at": 3, "do": "cut", "groups": [["n0", "n1"], ["n2"]]}
    {"at": 5, "do": "request", "node": "n0", "body": {"type": "write", "key": "x", "value": 2}}
    {"at": 5.5, "do": "kill", "node": "n0"}
    {"at": 5.5, "do": "kill", "node": "n1"}
    {"at": 5.6, "do": "restart", "node": "n0"}
    {"at": 5.6, "do": "heal"}
    {"at": 8, "do": "restart", "node": "n1"}
    {"at": 9, "do": "request", "node": "n0", "body": {"type": "read", "key": "x"}}
"#;

fn run(strategy: Strategy, seed: Seed, latency: Duration, schedule: &str) -> Run {
    let disks = Disks::new(SYNC_TIME);
    let names = ["n0", "n1", "n2"].map(str::to_owned);
    Simulation::new(seed)
        .latency(Latency::constant(latency))
        .commands(Schedule::parse(schedule, &names).expect("the schedule is valid"))
        .nodes(names.len(), move |cx: &Context| {
            cx.set_disk(disks.open(cx.id(), &mut cx.rng()));
            strategy.node(cx, options())
        })
        .run(load(names.len()).time_limit(secs(12)))
}

fn assert_not_linearizable(run: &Run) {
    assert_eq!(run.verdict(), Verdict::Invalid);
    assert_eq!(run.results().workload().verdict(), Verdict::Invalid);
}

/// Returns the fraction of operations that were answered. Counts only operations that began in `from..to`. Skips
/// operations on n0, which is the target of the faults.
///
/// An operation is *answered* if it succeeded, or if it failed because of a missing key or a compare-and-set mismatch.
fn answered_fraction(run: &Run, from: Duration, to: Duration) -> f64 {
    let answered_flags: Vec<bool> = operations(run)
        .filter(|(invocation, _)| {
            (from..to).contains(&invocation.time) && node_of(invocation, 3) > 0
        })
        .map(|(_, completion)| is_answered(completion))
        .collect();
    answered_flags.iter().filter(|flag| **flag).count() as f64 / answered_flags.len() as f64
}

#[test]
fn reads_are_stale_in_the_copies_strategy_even_without_faults() {
    for_seeds(1, |seed| {
        assert_not_linearizable(&run(Strategy::Copies, seed, ms(100), NO_FAULTS))
    });
}

#[test]
fn primary_strategy_is_unavailable_while_the_primary_is_down() {
    for_seeds(1, |seed| {
        // A partition does not break linearizability. The strategy's only weakness is availability.
        run(Strategy::Primary, seed, LATENCY, PARTITION).assert_valid();
        let run = run(Strategy::Primary, seed, LATENCY, CRASH);
        assert_eq!(answered_fraction(&run, secs(3), secs(6)), 0.0);
    });
}

#[test]
fn successor_strategy_survives_a_crash_but_not_a_partition() {
    for_seeds(1, |seed| {
        let crash_run = run(Strategy::Successor, seed, LATENCY, CRASH);
        crash_run.assert_valid();
        assert!(answered_fraction(&crash_run, secs(5), secs(7)) > 0.9);
        assert_not_linearizable(&run(Strategy::Successor, seed, LATENCY, PARTITION));
    });
}

#[test]
fn majority_and_simple_strategies_survive_a_crash_and_a_partition() {
    for strategy in [Strategy::Majority, Strategy::Simple] {
        for_seeds(1, |seed| {
            for schedule in [CRASH, PARTITION] {
                let run = run(strategy, seed, LATENCY, schedule);
                run.assert_valid();
                let fraction_during_fault = answered_fraction(&run, secs(5), secs(7));
                assert!(
                    fraction_during_fault > 0.9,
                    "{strategy:?}: {fraction_during_fault}"
                );
                let fraction_after_fault = answered_fraction(&run, secs(9), secs(12));
                assert_eq!(fraction_after_fault, 1.0, "{strategy:?}");
            }
        });
    }
}

#[test]
fn only_a_persistent_log_survives_a_crash_of_the_majority() {
    for_seeds(1, |seed| {
        assert_not_linearizable(&run(Strategy::Simple, seed, LATENCY, MAJORITY_CRASH));
        run(Strategy::Hardened, seed, LATENCY, MAJORITY_CRASH).assert_valid();
    });
}
