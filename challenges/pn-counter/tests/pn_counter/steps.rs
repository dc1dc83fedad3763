//! Tests what each step of the lesson achieves, and how it fails.

use std::collections::BTreeSet;

use eddy_bench::check::Verdict;
use eddy_bench::check::counter::CounterAnalysis;
use eddy_bench::nemesis::{Fault, Partition};
use eddy_bench::net::Latency;
use eddy_bench::seed::Seed;
use eddy_bench::simulation::{Load, Run, Simulation, for_seeds, ms, secs};
use eddy_bench::steering::Schedule;
use eddy_bench::workload;
use glomers::Context;
use pn_counter::Strategy;

use crate::load;

fn cluster(seed: Seed, count: usize, strategy: Strategy) -> Simulation {
    Simulation::new(seed)
        .nodes(count, move |cx: &Context| strategy.node(cx))
        .latency(Latency::constant(ms(100)))
}

/// Runs `commands` on two nodes, and returns their final values.
fn values_after(commands: &str, strategy: Strategy) -> BTreeSet<i64> {
    let names = ["n0", "n1"].map(str::to_owned);
    let schedule = Schedule::parse(commands, &names).expect("the schedule is valid");
    let load = Load::of(workload::PnCounter).rate(0.0).time_limit(secs(8));
    let run = cluster(Seed(1), 2, strategy).commands(schedule).run(load);
    let counter = run.results().workload_as::<CounterAnalysis>();
    let reads = &counter.expect("the workload is a counter").final_reads;
    let values = reads.iter().map(|read| read.value.as_int());
    values.map(|value| value.expect("a number")).collect()
}

#[test]
fn lost_message_breaks_changes_and_lost_ack_makes_retry_count_twice() {
    let add = r#"{"at": 1, "do": "request", "node": "n0", "body": {"type": "add", "delta": 3}}"#;
    let lose = |from, to| {
        format!(
            r#"{{"at": 0.5, "do": "drop", "message": {{"from": "{from}", "to": "{to}", "nth": 1}}}}"#
        )
    };
    let without_message = format!("{}\n{add}", lose("n0", "n1"));
    let without_reply = format!("{}\n{add}", lose("n1", "n0"));
    let values = |commands, strategy| Vec::from_iter(values_after(commands, strategy));
    assert_eq!(values(&without_message, Strategy::Changes), [0, 3]);
    assert_eq!(values(&without_message, Strategy::Retry), [3]);
    assert_eq!(values(&without_reply, Strategy::Retry), [3, 6]);
    for step in [Strategy::Totals, Strategy::Simple, Strategy::Rounds] {
        assert_eq!(values(&without_message, step), [3], "{step:?}");
        assert_eq!(values(&without_reply, step), [3], "{step:?}");
    }
}

#[test]
fn totals_forget_what_a_killed_node_had_counted_and_later_steps_do_not() {
    let commands = r#"
        {"at": 1, "do": "request", "node": "n0", "body": {"type": "add", "delta": 3}}
        {"at": 3, "do": "kill", "node": "n0"}
        {"at": 4, "do": "restart", "node": "n0"}
        {"at": 5, "do": "request", "node": "n0", "body": {"type": "add", "delta": 4}}
    "#;
    let values = |strategy| Vec::from_iter(values_after(commands, strategy));
    assert_eq!(values(Strategy::Totals), [4]);
    assert_eq!(values(Strategy::Simple), [7]);
    assert_eq!(values(Strategy::Rounds), [7]);
}

fn partitioned(seed: Seed, strategy: Strategy) -> Run {
    let run = cluster(seed, 5, strategy)
        .nemesis(Partition::halves().every(secs(5)))
        .run(load());
    assert!(run.net().dropped > 0, "the partition never cut anything");
    run
}

#[test]
fn partitions_change_the_sum_of_the_first_two_steps_only() {
    for_seeds(3, |seed| {
        for step in [Strategy::Changes, Strategy::Retry] {
            let verdict = partitioned(seed, step).verdict();
            assert_eq!(verdict, Verdict::Invalid, "{step:?}");
        }
        for step in [Strategy::Totals, Strategy::Simple, Strategy::Rounds] {
            partitioned(seed, step).assert_valid();
        }
    });
}

#[test]
fn messages_per_operation_of_each_step_are_in_the_expected_range() {
    let steps = [
        (Strategy::Changes, 1.8..2.2),
        (Strategy::Retry, 3.6..4.4),
        (Strategy::Totals, 0.7..0.9),
        (Strategy::Simple, 0.45..0.6),
        (Strategy::Rounds, 0.15..0.25),
    ];
    for (step, expected) in steps {
        let run = cluster(Seed(1), 5, step).run(load());
        run.assert_valid();
        let messages = run.messages_per_op();
        assert!(expected.contains(&messages), "{step:?}: {messages}");
    }
}
