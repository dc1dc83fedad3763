//! Tests that the solution adapts to different cluster sizes, latencies and latency distributions.
//!
//! In the solution, one node (the *hub*) relays the values of the others (the *leaves*), in one batch per *round*.

use std::time::Duration;

use broadcast::Windows;
use eddy_bench::net::{EventKind, Latency};
use eddy_bench::simulation::{Run, for_each_seed, for_seeds, ms, secs};

use crate::common::{acknowledged_values, cluster, load};
use crate::delivery::DeliveryTimes;

/// Returns the maximum expected delivery time: one round, two hops, and 2 ms for rounding.
fn max_delivery_time(hop_latency: Duration) -> Duration {
    Windows::balanced().round + hop_latency * 2 + ms(2)
}

#[test]
fn delivery_takes_one_round_plus_two_hops_at_any_latency() {
    for hop_latency in [ms(0), ms(10), ms(100)] {
        for_seeds(2, |seed| {
            let run = cluster(seed, 25, Windows::balanced())
                .latency(Latency::constant(hop_latency))
                .record_all_messages()
                .run(load());
            run.assert_valid();
            assert!(run.messages_per_op() <= 1.10);
            let max = DeliveryTimes::from_run(&run, 25).max();
            assert!(
                max <= max_delivery_time(hop_latency),
                "{hop_latency:?}: {max:?}"
            );
        });
    }
}

#[test]
fn one_second_latency_costs_less_than_two_messages_per_operation() {
    for_seeds(2, |seed| {
        let run = cluster(seed, 25, Windows::balanced())
            .latency(Latency::constant(secs(1)))
            .run(load());
        run.assert_valid();
        assert_eq!(run.ok_fraction(), 1.0);
        assert!(run.messages_per_op() < 2.0);
        assert!(run.stable_latency(0.5) < secs(3));
    });
}

/// With random latency, a leaf cannot time its batches to match the hub's rounds, so it sends values immediately.
#[test]
fn random_latency_adds_few_messages() {
    for_seeds(3, |seed| {
        let run = cluster(seed, 25, Windows::balanced())
            .latency(Latency::exponential(ms(100)))
            .run(load());
        run.assert_valid();
        let messages_per_op = run.messages_per_op();
        assert!(messages_per_op <= 1.3, "{messages_per_op}");
        assert!(run.stable_latency(0.5) < ms(400));
    });
}

#[test]
fn any_cluster_size_costs_two_messages_per_link_per_round() {
    for node_count in [2, 3, 5, 100] {
        for_seeds(2, |seed| {
            let run = cluster(seed, node_count, Windows::balanced()).run(load());
            run.assert_valid();
            // In each round, the hub sends one message to each leaf, and each leaf sends at most one to the hub. During
            // the first second, before the hub has announced the timing of its rounds, leaves send each value to the
            // hub in its own message. That adds at most 50 messages per 2,000 operations.
            let link_count = (node_count - 1) as f64;
            let rounds_per_op = 1.0 / Windows::balanced().round.as_secs_f64() / 100.0;
            let messages_per_op = run.messages_per_op();
            let limit = 1.15 * 2.0 * link_count * rounds_per_op + 0.025;
            assert!(
                messages_per_op <= limit,
                "{node_count} nodes: {messages_per_op} > {limit}"
            );
            // Above 64 nodes there are two levels of hubs. Until the hubs agree on the timing of their rounds, a value
            // may wait for two rounds.
            let limit = if node_count > 64 { ms(1100) } else { ms(800) };
            assert!(run.stable_latency(1.0) < limit);
        });
    }
}

/// Returns the messages between nodes, with the times at which they were sent.
fn gossip_messages(run: &Run) -> Vec<(Duration, serde_json::Value)> {
    let send_events = run.journal().events().iter();
    let send_events = send_events.filter(|event| event.kind == EventKind::Send);
    let bodies = send_events.map(|event| (event.time, &event.message.body));
    bodies
        .map(|(sent_at, body)| {
            (
                sent_at,
                serde_json::from_str(body).expect("bodies are JSON"),
            )
        })
        .filter(|(_, body): &(_, serde_json::Value)| body["type"] == "gossip")
        .collect()
}

#[test]
fn idle_cluster_is_silent() {
    for_each_seed(|seed| {
        let run = cluster(seed, 25, Windows::balanced())
            .record_all_messages()
            .run(load());
        run.assert_valid();
        let last_ack_at = acknowledged_values(&run, 25)
            .last()
            .expect("there are values")
            .acked_at;
        let last_message_at = gossip_messages(&run).last().expect("nodes gossip").0;
        assert!(
            last_message_at < last_ack_at + secs(2),
            "{last_message_at:?}"
        );
    });
}

/// Without faults, only a small fraction of messages are repair requests or standalone acknowledgements.
#[test]
fn reliability_overhead_is_below_five_percent() {
    for windows in [Windows::frugal(), Windows::balanced(), Windows::swift()] {
        for_seeds(2, |seed| {
            let run = cluster(seed, 25, windows).record_all_messages().run(load());
            run.assert_valid();
            let messages = gossip_messages(&run);
            // A message without `news` carries no values, and one that wants an `answer` is a repair request.
            let overhead_messages = messages
                .iter()
                .filter(|(_, body)| body["news"].is_null() || body["head"]["wants"] == "answer");
            let overhead_fraction = overhead_messages.count() as f64 / messages.len() as f64;
            assert!(overhead_fraction < 0.05, "{windows:?}: {overhead_fraction}");
        });
    }
}
