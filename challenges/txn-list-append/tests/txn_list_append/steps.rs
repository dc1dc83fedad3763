//! Tests the strengths and weaknesses of each step of the lesson (`README.md`).

use eddy_harness::check::Verdict;
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Run, Simulation, for_seeds, ms, secs};
use glomers::{Context, Disks};
use raft::Options;
use txn_list_append::{REQUEST_TIMEOUT, Strategy};

use crate::load;

/// Runs a strategy on three nodes with ten clients.
fn run(strategy: Strategy, seed: Seed) -> Run {
    let disks = Disks::new(ms(1));
    Simulation::new(seed)
        .latency(Latency::constant(ms(10)))
        .nodes(3, move |cx: &Context| {
            cx.set_disk(disks.open(cx.id(), &mut cx.rng()));
            strategy.node(cx, Options::with_request_timeout(REQUEST_TIMEOUT))
        })
        .run(load().rate(50.0).concurrency(10).time_limit(secs(6)))
}

#[test]
fn key_per_list_strategy_exposes_partial_transactions() {
    for_seeds(1, |seed| {
        let run = run(Strategy::Keys, seed);
        assert_eq!(run.verdict(), Verdict::Invalid);
        let anomalies = run.results().workload_failures();
        assert!(anomalies.contains("G1b"), "{anomalies:?}");
    });
}

#[test]
fn group_commit_sends_fewer_messages_than_committing_each_transaction() {
    for_seeds(1, |seed| {
        let [whole, tree, simple] =
            [Strategy::Whole, Strategy::Tree, Strategy::Simple].map(|strategy| {
                let run = run(strategy, seed);
                run.assert_valid();
                run.messages_per_op()
            });
        // An attempt on the tree takes more round trips, so it conflicts more often.
        assert!(
            simple < whole && whole < tree,
            "{simple}, {whole} and {tree}"
        );
    });
}

#[test]
fn raft_has_lower_latency_than_cas_on_a_root_pointer() {
    for_seeds(1, |seed| {
        let [root_pointer_latency, raft_latency] =
            [Strategy::Simple, Strategy::Hardened].map(|strategy| {
                let run = run(strategy, seed);
                run.assert_valid();
                // The 0.5 quantile is the median.
                run.latency_of("txn", 0.5)
            });
        assert!(
            raft_latency < root_pointer_latency / 2,
            "{raft_latency:?} and {root_pointer_latency:?}"
        );
    });
}
