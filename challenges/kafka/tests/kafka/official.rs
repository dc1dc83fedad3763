//! Runs Fly.io's Kafka challenges (5a to 5c) with their official options, and checks this project's performance
//! targets.
//!
//! `latency_of("send", 0.99)` is the 99th percentile of the `send` latencies. The *realtime lag* of a poll measures how
//! stale the poll's result is.

use eddy_harness::run::warning::RecoveryStatus;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Simulation, for_each_seed, for_seeds, ms, secs};
use glomers::Context;
use kafka::{Settings, Strategy};

use super::{analysis, cluster, cluster_with, load, one_replica, requests};
use eddy_harness::history::Kind;
use eddy_harness::net::Latency;
use eddy_harness::simulation::{Load, Run};

/// Returns a client workload at the official rate of 1,000 ops/s. It runs just long enough to measure the message count
/// and the latency.
fn full_load(nodes: usize) -> Load {
    load(nodes, 1000.0).time_limit(secs(8))
}

fn assert_all_requests_succeed(run: &Run) {
    run.assert_valid();
    for (_, completion) in requests(run) {
        assert_eq!(completion.kind, Kind::Ok, "{completion:?}");
    }
}

/// Challenge 5a: one node.
#[test]
fn single_node_sends_no_messages() {
    for_each_seed(|seed| {
        let run = cluster(seed, 1).run(full_load(1));
        assert_all_requests_succeed(&run);
        assert_eq!(run.messages_per_op(), 0.0);
        assert_eq!(run.latency_of("send", 1.0), ms(0));
    });
}

/// Challenges 5b and 5c: two nodes. A `send` is acknowledged once both nodes have stored its record.
#[test]
fn two_nodes_meet_message_and_latency_targets() {
    for_each_seed(|seed| {
        let run = cluster(seed, 2).run(full_load(2));
        assert_all_requests_succeed(&run);
        assert!(run.messages_per_op() <= 0.5, "{}", run.messages_per_op());
        assert!(run.latency_of("send", 0.99) <= ms(10));
        assert!(run.latency_of("poll", 0.99) <= ms(10));
        assert!(analysis(&run).worst_realtime_lag() < ms(500));
    });
}

/// Challenges 5b and 5c with a replication factor of 1. A `send` is acknowledged once the leader has stored its record.
#[test]
fn single_replica_needs_fewer_messages() {
    let run = |seed| cluster_with(one_replica(), seed, 2).run(full_load(2));
    for_each_seed(|seed| {
        let run = run(seed);
        assert_all_requests_succeed(&run);
        assert!(run.latency_of("send", 0.99) <= ms(10));
        assert!(analysis(&run).worst_realtime_lag() < ms(500));
    });
    // The cost is a statistic. A run this short has 0.32 ± 0.01 msgs/op, so the goal applies to the mean of a sample.
    let costs = [0, 1, 2].map(|seed| run(Seed(seed)).messages_per_op());
    assert!(costs.iter().sum::<f64>() / 3.0 <= 0.33, "{costs:?}");
}

#[test]
fn three_and_five_nodes_meet_latency_targets() {
    for nodes in [3, 5] {
        for_seeds(2, |seed| {
            let run = cluster(seed, nodes).run(full_load(nodes));
            assert_all_requests_succeed(&run);
            assert!(run.latency_of("send", 0.99) <= ms(10));
            assert!(analysis(&run).worst_realtime_lag() < ms(500));
        });
    }
}

/// At a low rate, a request usually arrives alone, so the node does not delay it for batching.
#[test]
fn send_without_concurrent_requests_does_not_wait() {
    for_seeds(2, |seed| {
        let run = cluster(seed, 2).run(load(2, 5.0));
        assert_all_requests_succeed(&run);
        assert_eq!(run.latency_of("send", 0.9), ms(0));
    });
}

/// The nodes must not mistake a slow peer for a failed one, because they would then refuse requests. But the first
/// requests arrive before the nodes have found their leaders, which can take longer than a write waits.
#[test]
fn all_requests_succeed_on_slow_links_once_the_cluster_has_started() {
    for_seeds(3, |seed| {
        let run = cluster(seed, 3)
            .latency(Latency::exponential(ms(100)))
            .check_convergence()
            .run(load(3, 100.0));
        run.assert_passed();
        for (invocation, completion) in requests(&run) {
            let is_refused_at_start = invocation.time < secs(1) && completion.kind == Kind::Fail;
            assert!(
                completion.kind == Kind::Ok || is_refused_at_start,
                "{completion:?}"
            );
        }
        assert!(run.latency_of("send", 0.5) < secs(1));
        let recovery = run.recovery();
        assert_eq!(recovery.status, RecoveryStatus::Recovered, "{recovery:?}");
    });
}

#[test]
fn same_seed_produces_same_messages() {
    let run = |settings: Settings| {
        Simulation::new(7)
            .nodes(3, move |cx: &Context| Strategy::Hardened.node(cx, settings))
            .latency(Latency::exponential(ms(5)))
            .record_all_messages()
            .run(load(3, 300.0).time_limit(secs(5)))
    };
    let first_run = run(Settings::default());
    let second_run = run(Settings::default());
    assert!(first_run.journal().events() == second_run.journal().events());
    assert!(first_run.journal().events() != run(one_replica()).journal().events());
}
