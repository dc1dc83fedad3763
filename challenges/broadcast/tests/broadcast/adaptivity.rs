//! Tests that the broadcast solution adapts to different cluster sizes, latencies and latency distributions.
//!
//! One node is the *hub*, and all other nodes are *leaves*. The leaves send their values to the hub. At a fixed
//! interval, called a *round*, the hub sends each leaf a batch of new values. `Windows` holds the batching settings,
//! such as the length of a round.

use std::time::Duration;

use broadcast::Windows;
use eddy_harness::net::{EventKind, Latency};
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Run, for_each_seed, for_seeds, ms, secs};

use crate::common::{acknowledged_values, cluster, load};
use crate::delivery::DeliveryTimes;

/// Returns the maximum expected delivery time: one round, two hops (leaf to hub to leaf), and 2 ms for imprecise
/// timestamps.
fn max_delivery_time(hop_latency: Duration) -> Duration {
    Windows::balanced().round + hop_latency * 2 + ms(2)
}

#[test]
fn delivery_takes_at_most_one_round_plus_two_hops() {
    for hop_latency in [ms(0), ms(10), ms(100)] {
        for_seeds(2, |seed| {
            let run = cluster(seed, 25, Windows::balanced())
                .latency(Latency::constant(hop_latency))
                .record_all_messages()
                .run(load());
            run.assert_valid();
            assert!(run.messages_per_op() < 1.25, "{}", run.messages_per_op());
            let max = DeliveryTimes::from_run(&run, 25).max();
            assert!(
                max <= max_delivery_time(hop_latency),
                "{hop_latency:?}: {max:?}"
            );
        });
    }
}

/// Before the first round trip, such a hub looks dead. Every leaf thus pings every other once, which adds 0.55 msgs/op.
#[test]
fn messages_per_operation_stay_below_three_with_one_second_latency() {
    for_seeds(2, |seed| {
        let run = cluster(seed, 25, Windows::balanced())
            .latency(Latency::constant(secs(1)))
            .run(load());
        run.assert_valid();
        assert_eq!(run.ok_fraction(), 1.0);
        assert!(run.messages_per_op() < 3.0);
        assert!(run.stable_latency(0.5) < secs(3));
    });
}

#[test]
fn random_latency_adds_few_messages() {
    for_seeds(3, |seed| {
        let run = cluster(seed, 25, Windows::balanced())
            .latency(Latency::exponential(ms(100)))
            .run(load());
        run.assert_valid();
        let messages_per_op = run.messages_per_op();
        assert!(messages_per_op <= 1.5, "{messages_per_op}");
        assert!(run.stable_latency(0.5) < ms(400));
    });
}

#[test]
fn each_value_and_each_link_of_a_round_cost_one_message_at_any_cluster_size() {
    for node_count in [2, 3, 5, 100] {
        for_seeds(2, |seed| {
            let run = cluster(seed, node_count, Windows::balanced()).run(load());
            run.assert_valid();
            // In each round, the hub sends one message to each leaf, and a leaf sends one message per value. Clients
            // perform 100 operations per second, and half of them are broadcasts. The limit includes a margin of 15%.
            // In a small cluster, anti-entropy adds one message per second, or 0.015.
            let link_count = (node_count - 1) as f64;
            let rounds_per_op = 1.0 / Windows::balanced().round.as_secs_f64() / 100.0;
            // In groups, the exchanges between the hubs cost as much again.
            let rounds_per_link = if node_count > 64 { 2.0 } else { 1.0 };
            let messages_per_op = run.messages_per_op();
            let message_limit = 1.15 * (rounds_per_link * link_count * rounds_per_op + 0.5) + 0.015;
            assert!(
                messages_per_op <= message_limit,
                "{node_count} nodes: {messages_per_op} > {message_limit}"
            );
            // A cluster of more than 64 nodes has two levels of hubs. Until these hubs have synchronized their rounds,
            // a value may wait one round at each level.
            let latency_limit = if node_count > 64 { ms(1100) } else { ms(800) };
            assert!(run.stable_latency(1.0) < latency_limit);
        });
    }
}

/// Returns the send time and the body of each `gossip` message, apart from the periodic offers of anti-entropy.
fn gossip_messages(run: &Run) -> Vec<(Duration, serde_json::Value)> {
    run.journal()
        .events()
        .iter()
        .filter(|event| event.kind == EventKind::Send)
        .map(|event| (event.time, &event.message.body))
        .filter(|(_, body)| body.contains(r#""gossip""#))
        .map(|(sent_at, body)| {
            (
                sent_at,
                serde_json::from_str(body).expect("bodies are JSON"),
            )
        })
        .filter(|(_, body): &(_, serde_json::Value)| !is_offer(&body["sync"]))
        .collect()
}

fn is_offer(sync: &serde_json::Value) -> bool {
    !sync["holds"].is_null() && sync["ask"].is_null() && sync["answer"].is_null()
}

#[test]
fn idle_cluster_sends_only_offers() {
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

/// Reliable delivery needs two extra kinds of message: standalone acknowledgements, and *repair requests*, which ask
/// for missing values. Without faults, both kinds should be rare.
#[test]
fn reliability_overhead_is_below_five_percent() {
    for windows in [Windows::frugal(), Windows::balanced(), Windows::swift()] {
        // The fraction is a statistic. With few rounds, as in `frugal`, a single run can be a little above it.
        let fractions = [0, 1, 2].map(|seed| {
            let run = cluster(Seed(seed), 25, windows)
                .record_all_messages()
                .run(load());
            run.assert_valid();
            let messages = gossip_messages(&run);
            // The field `news` holds a message's values, so a standalone acknowledgement has no `news`. A repair
            // has the field `sync`.
            let overhead_messages = messages
                .iter()
                .filter(|(_, body)| body["news"].is_null() || !body["sync"].is_null());
            overhead_messages.count() as f64 / messages.len() as f64
        });
        let mean = fractions.iter().sum::<f64>() / 3.0;
        assert!(mean < 0.05, "{windows:?}: {fractions:?}");
    }
}
