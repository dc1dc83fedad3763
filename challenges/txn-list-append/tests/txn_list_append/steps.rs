//! Tests the strengths and weaknesses of each `Strategy`. The lesson in this crate's README introduces the strategies
//! step by step.
//!
//! `Keys`, `Whole` and `Simple` keep their data in the lin-kv service. `Keys` uses one key per list, and `Whole` uses
//! one key for the whole database. `Simple` stores an immutable tree and swaps the tree's root pointer with
//! compare-and-set. The fourth strategy, `Raft`, replicates a log of transactions.

use eddy_harness::check::Verdict;
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Run, Simulation, for_seeds, ms, secs};
use glomers::Context;
use raft::{Disks, Options};
use txn_list_append::{REQUEST_TIMEOUT, Strategy};

use crate::load;

/// Runs a strategy on three nodes with ten clients.
fn run(strategy: Strategy, seed: Seed) -> Run {
    let disks = Disks::new(ms(1));
    Simulation::new(seed)
        .latency(Latency::constant(ms(10)))
        .nodes(3, move |cx: &Context| {
            let disk = || Ok(disks.open(cx.id(), &mut cx.rng()));
            strategy.node(cx, disk, Options::with_request_timeout(REQUEST_TIMEOUT))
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
fn whole_database_strategy_sends_more_messages_than_root_pointer_strategy() {
    for_seeds(1, |seed| {
        let [whole_database_messages, root_pointer_messages] = [Strategy::Whole, Strategy::Simple]
            .map(|strategy| {
                let run = run(strategy, seed);
                run.assert_valid();
                run.messages_per_op()
            });
        assert!(
            whole_database_messages > root_pointer_messages,
            "{whole_database_messages} and {root_pointer_messages}"
        );
    });
}

#[test]
fn raft_has_lower_latency_than_cas_on_a_root_pointer() {
    for_seeds(1, |seed| {
        let [root_pointer_latency, raft_latency] =
            [Strategy::Simple, Strategy::Raft].map(|strategy| {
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
