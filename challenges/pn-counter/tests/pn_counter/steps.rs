//! Tests which faults each step of the lesson survives, and how many messages the step sends.
//!
//! Each step is one implementation of the counter (a `Strategy`). In order, the steps are `Changes`, `Retry`, `Totals`,
//! `Simple` and `Rounds`.

use std::collections::BTreeSet;

use eddy_harness::check::Verdict;
use eddy_harness::check::counter::CounterAnalysis;
use eddy_harness::nemesis::{Fault, Partition};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, for_seeds, ms, secs};
use eddy_harness::steering::Schedule;
use eddy_harness::workload;
use glomers::Context;
use pn_counter::{ROUND, Strategy};
use test_support::durability::without_disk;

use crate::load;

fn cluster(seed: Seed, node_count: usize, strategy: Strategy) -> Simulation {
    Simulation::new(seed)
        .nodes(node_count, move |cx: &Context| {
            strategy.node(without_disk(cx), ROUND)
        })
        .latency(Latency::constant(ms(100)))
}

/// Runs `script` (timed requests and faults) on two nodes. Returns the set of values that the nodes read at the end. A
/// single value means that the nodes agree.
fn final_values(script: &str, strategy: Strategy) -> BTreeSet<i64> {
    let node_names = ["n0", "n1"].map(str::to_owned);
    let schedule = Schedule::parse(script, &node_names).expect("the schedule is valid");
    // The rate is 0 so that the workload generates no requests besides the final reads.
    let load = Load::of(workload::PnCounter).rate(0.0).time_limit(secs(8));
    let run = cluster(Seed(1), 2, strategy).commands(schedule).run(load);
    let analysis = run.results().workload_as::<CounterAnalysis>();
    let reads = &analysis.expect("the workload is a counter").final_reads;
    reads
        .iter()
        .map(|read| read.value.as_int().expect("a number"))
        .collect()
}

#[test]
fn one_lost_message_breaks_only_the_first_two_steps() {
    let add = r#"{"at": 1, "do": "request", "node": "n0", "body": {"type": "add", "delta": 3}}"#;
    let drop_first_message = |from, to| {
        format!(
            r#"{{"at": 0.5, "do": "drop", "message": {{"from": "{from}", "to": "{to}", "nth": 1}}}}"#
        )
    };
    let lost_message_script = format!("{}\n{add}", drop_first_message("n0", "n1"));
    let lost_ack_script = format!("{}\n{add}", drop_first_message("n1", "n0"));
    let values = |script, strategy| Vec::from_iter(final_values(script, strategy));
    // The correct value is 3. `Changes` never resends a lost delta, so n1 stays at 0.
    assert_eq!(values(&lost_message_script, Strategy::Changes), [0, 3]);
    assert_eq!(values(&lost_message_script, Strategy::Retry), [3]);
    // After a lost acknowledgement, `Retry` resends the delta, and n1 adds it twice.
    assert_eq!(values(&lost_ack_script, Strategy::Retry), [3, 6]);
    for step in [Strategy::Totals, Strategy::Simple, Strategy::Hardened] {
        assert_eq!(values(&lost_message_script, step), [3], "{step:?}");
        assert_eq!(values(&lost_ack_script, step), [3], "{step:?}");
    }
}

#[test]
fn restart_breaks_the_totals_step_but_not_later_steps() {
    let script = r#"
        {"at": 1, "do": "request", "node": "n0", "body": {"type": "add", "delta": 3}}
        {"at": 3, "do": "kill", "node": "n0"}
        {"at": 4, "do": "restart", "node": "n0"}
        {"at": 5, "do": "request", "node": "n0", "body": {"type": "add", "delta": 4}}
    "#;
    let values = |strategy| Vec::from_iter(final_values(script, strategy));
    // The correct value is 3 + 4. With `Totals`, the restarted node forgets the first add.
    assert_eq!(values(Strategy::Totals), [4]);
    assert_eq!(values(Strategy::Simple), [7]);
    assert_eq!(values(Strategy::Hardened), [7]);
}

fn run_partitioned(seed: Seed, strategy: Strategy) -> Run {
    let run = cluster(seed, 5, strategy)
        .nemesis(Partition::halves().every(secs(5)))
        .run(load());
    assert!(run.net().dropped > 0, "the partition dropped no messages");
    run
}

#[test]
fn partitions_break_only_the_first_two_steps() {
    for_seeds(3, |seed| {
        for step in [Strategy::Changes, Strategy::Retry] {
            let verdict = run_partitioned(seed, step).verdict();
            assert_eq!(verdict, Verdict::Invalid, "{step:?}");
        }
        for step in [Strategy::Totals, Strategy::Simple, Strategy::Hardened] {
            run_partitioned(seed, step).assert_valid();
        }
    });
}

#[test]
fn message_cost_of_each_step_is_in_expected_range() {
    let steps = [
        (Strategy::Changes, 1.8..2.2),
        (Strategy::Retry, 3.6..4.4),
        (Strategy::Totals, 0.7..0.9),
        (Strategy::Simple, 0.45..0.6),
        (Strategy::Hardened, 0.15..0.25),
    ];
    for (step, expected_range) in steps {
        let run = cluster(Seed(1), 5, step).run(load());
        run.assert_valid();
        let messages_per_op = run.messages_per_op();
        assert!(
            expected_range.contains(&messages_per_op),
            "{step:?}: {messages_per_op}"
        );
    }
}
