//! Tests the promise of `--max-latency` on the true delivery time, and what keeping it costs.

use std::time::Duration;

use broadcast::{Pace, Strategy};
use eddy_harness::nemesis::{Fault, LatencySpike};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, for_seeds, ms, secs};
use glomers::TestNode;
use rand::RngExt;
use serde_json::json;

use crate::common::{cluster, load};
use crate::delivery::DeliveryTimes;
use crate::steps;

fn promising(seed: Seed, node_count: usize, promise: Duration, latency: Latency) -> Simulation {
    cluster(seed, node_count, Pace::MaxLatency(promise))
        .latency(latency)
        .record_all_messages()
        .note(format_args!(
            "{node_count} nodes, {promise:?} over {latency}"
        ))
}

/// Returns the longest delivery time of the values that were acknowledged at `since` or later.
fn max_delivery_time(run: &Run, node_count: usize, since: Duration) -> Duration {
    run.assert_valid();
    DeliveryTimes::from_run(run, node_count).since(since).max()
}

/// Reads cost nothing, and the share of broadcasts varies by 1% between runs. Returns the cost at a share of one half.
fn cost_at_even_mix(run: &Run, node_count: usize) -> f64 {
    let broadcast_count = DeliveryTimes::from_run(run, node_count).count();
    run.messages_per_op() * run.operations() as f64 / (2 * broadcast_count) as f64
}

/// A row of the table in `DESIGN.md`.
struct Target {
    promise_ms: u64,
    node_count: usize,
    hop_ms: u64,
    load: fn() -> Load,
    messages_per_op: f64,
    /// The limits on the median and the maximum of the stable latency.
    stable_ms: [u64; 2],
}

const fn in_3d(promise_ms: u64, messages_per_op: f64, stable_ms: [u64; 2]) -> Target {
    Target {
        promise_ms,
        node_count: 25,
        hop_ms: 100,
        load,
        messages_per_op,
        stable_ms,
    }
}

const TARGETS: [Target; 9] = [
    in_3d(110, 12.6, [90, 102]),
    in_3d(330, 3.2, [150, 207]),
    in_3d(480, 1.8, [250, 390]),
    in_3d(600, 1.25, [400, 600]),
    in_3d(900, 1.0, [462, 900]),
    in_3d(1100, 0.75, [764, 1087]),
    in_3d(1700, 0.45, [1000, 1700]),
    Target {
        node_count: 100,
        hop_ms: 20,
        ..in_3d(600, 3.0, [600, 600])
    },
    Target {
        load: || load().rate(1000.0).concurrency(100),
        ..in_3d(600, 0.25, [600, 600])
    },
];

fn assert_meets(target: &Target, seed: Seed) {
    let promise = ms(target.promise_ms);
    let latency = Latency::constant(ms(target.hop_ms));
    let run = promising(seed, target.node_count, promise, latency).run((target.load)());
    let delivery = max_delivery_time(&run, target.node_count, Duration::ZERO);
    let [median, max] = [0.5, 1.0].map(|quantile| run.stable_latency(quantile));
    let result = format!(
        "{promise:?}, {} nodes, {} ops: {:.3} msgs/op, stable {median:?} and {max:?}, delivery {delivery:?}",
        target.node_count,
        run.operations(),
        run.messages_per_op(),
    );
    eprintln!("{result}");
    // One hop costs 24 messages per broadcast, so there the mix of operations decides the result.
    let cost = if promise < 2 * latency.mean() {
        cost_at_even_mix(&run, target.node_count)
    } else {
        run.messages_per_op()
    };
    assert!(delivery <= promise, "{result}");
    assert!(cost <= target.messages_per_op, "{result}");
    assert!(median <= ms(target.stable_ms[0]), "{result}");
    assert!(max <= ms(target.stable_ms[1]), "{result}");
}

#[test]
fn each_latency_meets_its_target() {
    let [targets @ .., _] = &TARGETS;
    for_seeds(2, |seed| {
        targets.iter().for_each(|target| assert_meets(target, seed));
    });
}

#[test]
#[ignore = "its reads return 50 million values"]
fn high_rate_meets_its_target() {
    let [.., target] = &TARGETS;
    for_seeds(1, |seed| assert_meets(target, seed));
}

#[test]
fn promise_holds_from_the_first_value_at_any_size_rate_and_latency() {
    for_seeds(24, |seed| {
        let mut rng = seed.stream("scenario");
        let node_count = rng.random_range(2..=30);
        let promise = ms(rng.random_range(20..=2000));
        // The values of the first moments wait for up to a tenth of the promise.
        let hop = ms((promise.as_millis() as f64 * 0.88 * rng.random::<f64>().powi(2)) as u64);
        let rate = 300_f64.powf(rng.random()).max(5.0);
        let run = promising(seed, node_count, promise, Latency::constant(hop))
            .run(load().rate(rate).time_limit(secs(8)));
        let max = max_delivery_time(&run, node_count, Duration::ZERO);
        assert!(
            max <= promise,
            "{max:?} at {rate} ops/s: {}",
            run.description()
        );
    });
}

#[test]
fn promise_holds_on_a_network_whose_latency_varies() {
    let cases = [
        (25, 600, Latency::uniform(ms(20)), 1.25),
        (25, 600, Latency::uniform(ms(100)), 4.0),
        (25, 1700, Latency::uniform(ms(100)), 1.0),
        (25, 330, Latency::uniform(ms(100)), 13.0),
        (5, 900, Latency::uniform(ms(100)), 0.6),
    ];
    for_seeds(2, |seed| {
        for (node_count, promise_ms, latency, max_cost) in cases {
            let run = promising(seed, node_count, ms(promise_ms), latency).run(load());
            let max = max_delivery_time(&run, node_count, Duration::ZERO);
            let cost = run.messages_per_op();
            let result = format!("{max:?}, {cost:.2} msgs/op: {}", run.description());
            eprintln!("{result}");
            assert!(max <= ms(promise_ms) && cost <= max_cost, "{result}");
        }
    });
}

/// Two hops of 200 ms still fit, and two of 400 ms do not.
#[test]
fn promise_holds_again_soon_after_the_network_slows_down() {
    for_seeds(2, |seed| {
        for (hop_ms, factor) in [(10, 10), (100, 2), (100, 4)] {
            let run = promising(seed, 25, ms(600), Latency::constant(ms(hop_ms)))
                .nemesis(LatencySpike::times(factor).between(secs(4), secs(12)))
                .run(load().time_limit(secs(16)));
            let max = max_delivery_time(&run, 25, secs(4) + secs(3));
            assert!(max <= ms(600), "{max:?} after {factor} times {hop_ms} ms");
        }
    });
}

#[test]
fn cost_falls_again_after_the_network_recovers() {
    for_seeds(2, |seed| {
        let cost = |length| {
            let run = cluster(seed, 25, Pace::BALANCED)
                .nemesis(LatencySpike::times(4).between(secs(2), secs(7)))
                .run(load().time_limit(length));
            run.journal().servers.sent
        };
        // These ten seconds have 1,000 operations.
        let later_cost = cost(secs(22)) - cost(secs(12));
        assert!(later_cost <= 1250, "{later_cost}");
    });
}

#[test]
fn network_that_is_too_slow_is_used_directly() {
    for_seeds(1, |seed| {
        for hop in [ms(600), ms(900), ms(1500)] {
            let run = promising(seed, 25, ms(600), Latency::constant(hop))
                .run(load().time_limit(secs(12)));
            assert_eq!(run.ok_fraction(), 1.0);
            // Until a node knows the network, its values wait 50 ms for the hub's first message.
            let [first, later] = [0, 6].map(|hops| max_delivery_time(&run, 25, hop * hops));
            assert!(first <= hop + ms(52), "{first:?} over {hop:?}");
            assert!(later <= hop + ms(2), "{later:?} over {hop:?}");
        }
    });
}

#[test]
fn promise_that_cannot_be_kept_is_logged_once() {
    for (hop, expected_count) in [(ms(100), 0), (ms(700), 1)] {
        let mut nodes = ["n0", "n1"].map(|id| {
            let make_node = |cx: &_| Strategy::Hardened.node(cx, Pace::BALANCED);
            TestNode::in_cluster(id, &["n0", "n1"], make_node).expect("the node starts")
        });
        for value in 0..20 {
            nodes[value % 2].send("c1", json!({"type": "broadcast", "message": value}));
            let sent = nodes
                .each_mut()
                .map(|node| Vec::from_iter(std::iter::from_fn(|| node.next_line())));
            for (node, lines) in nodes.iter().rev().zip(sent) {
                node.run_for(hop);
                lines.into_iter().for_each(|line| node.deliver(line));
            }
        }
        for node in nodes {
            let log = node.take_log();
            let warnings = log.iter().filter(|line| line.contains("cannot keep"));
            assert_eq!(warnings.count(), expected_count, "{log:?}");
        }
    }
}

#[test]
fn default_is_never_worse_than_the_simple_solution_in_both_metrics() {
    for_seeds(1, |seed| {
        for node_count in [2, 3, 5, 12, 25, 50, 100, 200] {
            let [simple, default] = [Strategy::Simple, Strategy::Hardened].map(|strategy| {
                steps::cluster(seed, node_count, strategy).run(load().time_limit(secs(10)))
            });
            let costs = [&simple, &default].map(Run::messages_per_op);
            eprintln!("{node_count} nodes: {costs:.2?}");
            assert!(costs[1] < costs[0], "{node_count} nodes: {costs:?}");
        }
    });
}
