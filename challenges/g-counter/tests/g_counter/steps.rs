//! Tests what each step of the lesson achieves, and how it fails.

use eddy_bench::check::Verdict;
use eddy_bench::check::counter::CounterAnalysis;
use eddy_bench::net::Latency;
use eddy_bench::seed::Seed;
use eddy_bench::simulation::{Load, Run, Simulation, for_seeds, ms, secs};
use eddy_bench::steering::Schedule;
use eddy_bench::workload;
use g_counter::Variant;
use glomers::Context;

use crate::load;

fn cluster(seed: Seed, strategy: Variant) -> Simulation {
    Simulation::new(seed)
        .nodes(3, move |cx: &Context| strategy.node(cx))
        .latency(Latency::constant(ms(10)))
}

fn schedule(commands: &str) -> Schedule {
    let names = ["n0", "n1", "n2"].map(str::to_owned);
    Schedule::parse(commands, &names).expect("the schedule is valid")
}

fn run(seed: Seed, strategy: Variant) -> Run {
    cluster(seed, strategy).run(load().time_limit(secs(10)))
}

/// Returns the largest final read and the sum of all adds.
fn greatest_and_sum(run: &Run) -> (i128, i128) {
    let counter = run.results().workload_as::<CounterAnalysis>();
    let counter = counter.expect("the workload is a counter");
    assert_eq!(counter.uncertain_count, 0);
    let values = counter.final_reads.iter();
    let values = values.map(|read| read.value.as_int().expect("a counter is a number"));
    let greatest = values.max().expect("every node is read in the end");
    (greatest.into(), counter.certain)
}

/// This is the scenario in the README's picture.
#[test]
fn one_key_loses_one_of_two_concurrent_adds() {
    let commands = r#"
        {"at": 1, "do": "request", "node": "n0", "body": {"type": "add", "delta": 3}}
        {"at": 1, "do": "request", "node": "n1", "body": {"type": "add", "delta": 4}}
    "#;
    for_seeds(5, |seed| {
        let load = Load::of(workload::GCounter).rate(0.0).time_limit(secs(2));
        let run = cluster(seed, Variant::OneKey)
            .commands(schedule(commands))
            .run(load);
        let (greatest, sum) = greatest_and_sum(&run);
        assert_eq!(sum, 7);
        assert!(greatest <= 4, "{greatest}");
    });
}

/// The node that made the last update reads the correct total, which shows that no add was lost.
#[test]
fn compare_and_set_loses_no_add_but_reads_are_stale() {
    let is_stale = |seed| {
        let run = run(Seed(seed), Variant::CompareAndSet);
        let (greatest, sum) = greatest_and_sum(&run);
        assert_eq!(greatest, sum);
        run.verdict() == Verdict::Invalid
    };
    let stale_count = (0..5).filter(|seed| is_stale(*seed)).count();
    assert!(stale_count >= 3, "{stale_count}");
}

#[test]
fn later_steps_are_valid_without_restarts() {
    let steps = [
        Variant::ChangeFirst,
        Variant::OwnKey,
        Variant::Memory,
        Variant::Versions,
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
fn own_key_makes_adds_wait_for_one_round_trip_only() {
    let slowest = |strategy| run(Seed(1), strategy).latency_of("add", 1.0);
    let (shared, own) = (slowest(Variant::ChangeFirst), slowest(Variant::OwnKey));
    assert!(shared > ms(60), "{shared:?}");
    assert!(own < ms(25), "{own:?}");
}

#[test]
fn memory_saves_most_messages_and_versions_some_more() {
    let steps = [
        (Variant::ChangeFirst, 4.0..5.0),
        (Variant::OwnKey, 4.0..5.0),
        (Variant::Memory, 0.7..1.0),
        (Variant::Versions, 0.5..0.7),
    ];
    for (step, expected) in steps {
        let messages = run(Seed(1), step).messages_per_op();
        assert!(expected.contains(&messages), "{step:?}: {messages}");
    }
}

#[test]
fn memory_counts_from_zero_after_a_restart_and_versions_does_not() {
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
        assert_eq!(run(seed, Variant::Memory).verdict(), Verdict::Invalid);
        run(seed, Variant::Versions).assert_valid();
    });
}
