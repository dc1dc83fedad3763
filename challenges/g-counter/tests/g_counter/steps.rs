//! Tests that each step of the lesson succeeds or fails as the lesson describes. Each step has its own strategy, and
//! the enum `Strategy` lists the strategies.

use eddy_harness::check::Verdict;
use eddy_harness::check::counter::CounterAnalysis;
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, for_seeds, ms, secs};
use eddy_harness::steering::Schedule;
use eddy_harness::workload;
use g_counter::{Options, Strategy};
use glomers::Context;

use crate::load;
use crate::reads::backward_read_fraction;

fn cluster(seed: Seed, strategy: Strategy) -> Simulation {
    Simulation::new(seed)
        .nodes(3, move |cx: &Context| strategy.node(cx, Options::default()))
        .latency(Latency::constant(ms(10)))
}

pub(crate) fn schedule(commands: &str) -> Schedule {
    let node_names = ["n0", "n1", "n2"].map(str::to_owned);
    Schedule::parse(commands, &node_names).expect("the schedule is valid")
}

fn run(seed: Seed, strategy: Strategy) -> Run {
    cluster(seed, strategy).run(load().time_limit(secs(10)))
}

/// Returns the largest final read and the sum of all adds.
fn max_read_and_expected_sum(run: &Run) -> (i128, i128) {
    let analysis = run
        .results()
        .workload_as::<CounterAnalysis>()
        .expect("the workload is a counter");
    // Every add has a known outcome, so `analysis.certain` is the sum of all adds.
    assert_eq!(analysis.uncertain_count, 0);
    let max_read = analysis
        .final_reads
        .iter()
        .map(|read| read.value.as_int().expect("a counter is a number"))
        .max()
        .expect("every node is read in the end");
    (max_read.into(), analysis.certain)
}

/// A diagram in the README shows this scenario.
#[test]
fn one_key_strategy_loses_a_concurrent_add() {
    let commands = r#"
        {"at": 1, "do": "request", "node": "n0", "body": {"type": "add", "delta": 3}}
        {"at": 1, "do": "request", "node": "n1", "body": {"type": "add", "delta": 4}}
    "#;
    for_seeds(5, |seed| {
        let load = Load::of(workload::GCounter).rate(0.0).time_limit(secs(2));
        let run = cluster(seed, Strategy::OneKey)
            .commands(schedule(commands))
            .run(load);
        let (max_read, expected_sum) = max_read_and_expected_sum(&run);
        assert_eq!(expected_sum, 7);
        assert!(max_read <= 4, "{max_read}");
    });
}

/// The node that made the last update reads the correct total, which shows that no add was lost. An invalid verdict
/// therefore means that another node returned a stale total.
#[test]
fn compare_and_set_strategy_keeps_all_adds_but_has_stale_reads() {
    let has_stale_read = |seed| {
        let run = run(Seed(seed), Strategy::CompareAndSet);
        let (max_read, expected_sum) = max_read_and_expected_sum(&run);
        assert_eq!(max_read, expected_sum);
        run.verdict() == Verdict::Invalid
    };
    let stale_run_count = (0..5).filter(|seed| has_stale_read(*seed)).count();
    assert!(stale_run_count >= 3, "{stale_run_count}");
}

#[test]
fn steps_after_compare_and_set_are_valid_without_restarts() {
    // `ChangeFirst` writes to the store before each read, and `OwnKey` gives each node a separate key. `Memory` serves
    // reads from a cache, and `Versions` stores a version number with each node's count.
    let steps = [
        Strategy::ChangeFirst,
        Strategy::OwnKey,
        Strategy::Memory,
        Strategy::Hardened,
    ];
    for_seeds(3, |seed| {
        for step in steps {
            let run = run(seed, step);
            run.assert_valid();
            assert_eq!(run.ok_fraction(), 1.0, "{step:?}");
        }
    });
}

#[test]
fn own_key_strategy_needs_one_round_trip_per_add() {
    // The 1.0 quantile is the maximum.
    let max_add_latency = |strategy| run(Seed(1), strategy).latency_of("add", 1.0);
    // In the `ChangeFirst` strategy, all nodes still add to one shared key.
    let shared_key_latency = max_add_latency(Strategy::ChangeFirst);
    let own_key_latency = max_add_latency(Strategy::OwnKey);
    assert!(shared_key_latency > ms(60), "{shared_key_latency:?}");
    assert!(own_key_latency < ms(25), "{own_key_latency:?}");
}

#[test]
fn message_cost_of_each_step_is_in_expected_range() {
    let steps = [
        (Strategy::ChangeFirst, 4.0..5.0),
        (Strategy::OwnKey, 4.0..5.0),
        (Strategy::Memory, 0.7..1.0),
        (Strategy::Hardened, 0.5..0.7),
    ];
    for (step, expected_range) in steps {
        let messages_per_op = run(Seed(1), step).messages_per_op();
        assert!(
            expected_range.contains(&messages_per_op),
            "{step:?}: {messages_per_op}"
        );
    }
}

#[test]
fn reads_are_fresh_until_a_step_caches_them() {
    for_seeds(2, |seed| {
        let run = |strategy: Strategy| {
            Simulation::new(seed)
                .nodes(3, move |cx: &Context| strategy.node(cx, Options::default()))
                .run(load())
        };
        for step in [Strategy::ChangeFirst, Strategy::OwnKey] {
            assert_eq!(run(step).connected_latency(1.0), ms(0), "{step:?}");
        }
        for step in [Strategy::Memory, Strategy::Simple] {
            let run = run(step);
            let latency = run.connected_latency(1.0);
            assert!(
                latency > secs(1) && latency <= ms(1500),
                "{step:?}: {latency:?}"
            );
            let fraction = backward_read_fraction(&run);
            assert!((0.35..0.65).contains(&fraction), "{step:?}: {fraction}");
        }
    });
}

#[test]
fn restart_breaks_memory_strategy_but_not_versions_strategy() {
    let commands = r#"
        {"at": 5, "do": "kill", "node": "n0"}
        {"at": 6, "do": "restart", "node": "n0"}
    "#;
    let run = |seed, strategy| {
        cluster(seed, strategy)
            .commands(schedule(commands))
            .run(load().time_limit(secs(10)))
    };
    for_seeds(3, |seed| {
        assert_eq!(run(seed, Strategy::Memory).verdict(), Verdict::Invalid);
        run(seed, Strategy::Hardened).assert_valid();
    });
}
