//! Tests what each step of the lesson achieves, and how it fails.

use eddy_bench::check::Verdict;
use eddy_bench::nemesis::{Fault, Partition};
use eddy_bench::net::Latency;
use eddy_bench::seed::Seed;
use eddy_bench::simulation::{Run, Simulation, for_seeds, secs};
use g_set::Strategy;
use glomers::Context;

use crate::limit::HOP;
use crate::load;

fn cluster(seed: Seed, strategy: Strategy) -> Simulation {
    Simulation::new(seed)
        .nodes(5, move |cx: &Context| strategy.node(cx))
        .latency(Latency::constant(HOP))
}

#[test]
fn once_loses_elements_in_a_partition_and_later_steps_do_not() {
    let partitioned = |seed, strategy| {
        let partition = Partition::halves().every(secs(5));
        let run = cluster(seed, strategy).nemesis(partition).run(load());
        assert!(run.net().dropped > 0, "the partition never cut anything");
        run
    };
    for_seeds(3, |seed| {
        let verdict = partitioned(seed, Strategy::Once).verdict();
        assert_eq!(verdict, Verdict::Invalid);
        for step in [Strategy::Retry, Strategy::Simple, Strategy::Rounds] {
            partitioned(seed, step).assert_valid();
        }
    });
}

/// Returns the length of the longest message between nodes.
fn max_message_len(run: &Run) -> usize {
    let table = run.message_table();
    let bodies = table.rows.iter().map(|row| table.body(row));
    let between_nodes = bodies.filter(|body| body.contains("\"gossip\""));
    between_nodes.map(str::len).max().unwrap_or_default()
}

#[test]
fn simple_sends_fewer_but_larger_messages_and_rounds_sends_few_small_ones() {
    let [retry, simple, rounds] =
        [Strategy::Retry, Strategy::Simple, Strategy::Rounds].map(|step| {
            let run = cluster(Seed(1), step).record_all_messages().run(load());
            run.assert_valid();
            run
        });
    assert!(retry.messages_per_op() > 3.5);
    assert!(simple.messages_per_op() < 1.0);
    assert!(rounds.messages_per_op() < 0.25);
    let (simple, rounds) = (max_message_len(&simple), max_message_len(&rounds));
    assert!(simple > 5 * rounds, "{simple} and {rounds} bytes");
}
