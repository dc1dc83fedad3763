//! Tests that each step behaves as the lesson describes. A *step* is one of the lesson's implementations, and is
//! selected by a `Strategy`. `Strategy::Once` sends each element only once, whereas the other strategies retransmit.

use eddy_harness::check::Verdict;
use eddy_harness::nemesis::{Fault, Partition};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Run, Simulation, for_seeds, secs};
use g_set::{ROUND, Strategy};
use glomers::Context;

use crate::load;
use crate::lower_bound::HOP_LATENCY;

fn cluster(seed: Seed, strategy: Strategy) -> Simulation {
    Simulation::new(seed)
        .nodes(5, move |cx: &Context| strategy.node(cx, ROUND))
        .latency(Latency::constant(HOP_LATENCY))
}

#[test]
fn partition_loses_elements_only_without_retransmission() {
    let run_partitioned = |seed, strategy| {
        let partition = Partition::halves().every(secs(5));
        let run = cluster(seed, strategy).nemesis(partition).run(load());
        assert!(run.net().dropped > 0, "the partition never cut anything");
        run
    };
    for_seeds(3, |seed| {
        let verdict = run_partitioned(seed, Strategy::Once).verdict();
        assert_eq!(verdict, Verdict::Invalid);
        for strategy in [Strategy::Retry, Strategy::Simple, Strategy::Hardened] {
            run_partitioned(seed, strategy).assert_valid();
        }
    });
}

/// Returns the length in bytes of the longest gossip message.
fn max_gossip_len(run: &Run) -> usize {
    let table = run.message_table();
    table
        .rows
        .iter()
        .map(|row| table.body(row))
        .filter(|body| body.contains("\"gossip\""))
        .map(str::len)
        .max()
        .unwrap_or_default()
}

#[test]
fn message_counts_and_sizes_match_the_lesson() {
    let [retry_run, simple_run, hardened_run] =
        [Strategy::Retry, Strategy::Simple, Strategy::Hardened].map(|strategy| {
            let run = cluster(Seed(1), strategy).record_all_messages().run(load());
            run.assert_valid();
            run
        });
    assert!(retry_run.messages_per_op() > 3.5);
    assert!(simple_run.messages_per_op() < 1.0);
    assert!(hardened_run.messages_per_op() < 0.25);
    let simple_len = max_gossip_len(&simple_run);
    let rounds_len = max_gossip_len(&hardened_run);
    assert!(
        simple_len > 5 * rounds_len,
        "{simple_len} and {rounds_len} bytes"
    );
}
