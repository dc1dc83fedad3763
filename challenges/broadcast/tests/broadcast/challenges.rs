//! Tests Fly.io's challenges 3a to 3e, and the performance targets of the `frugal`, `balanced` and `swift` profiles. A
//! *profile* is a name for a `Pace`.
//!
//! The latency of a value is the time from the `broadcast_ok` reply until every node has the value. These tests compute
//! the latency from the recorded messages.

use std::time::Duration;

use broadcast::Pace;
use eddy_harness::nemesis::{Delays, Fault, Partition};
use eddy_harness::net::{EventKind, Latency};
use eddy_harness::simulation::{Load, Run, for_each_seed, for_seeds, ms, secs};
use eddy_harness::workload;

use crate::common::{cluster, load};
use crate::delivery::DeliveryTimes;

/// The performance targets of a profile. They assume the setup of challenge 3d: 25 nodes, 100 ms per hop, and 100
/// ops/s. `load()` returns the client workload of challenge 3d.
struct Targets {
    profile: &'static str,
    pace: Pace,
    messages_per_op: f64,
    /// The median that Maelstrom reports, which is lower than that of the delivery times.
    stable_median_latency: Duration,
    median_latency: Duration,
    max_latency: Duration,
}

const BALANCED: Targets = Targets {
    profile: "balanced",
    pace: Pace::BALANCED,
    messages_per_op: 1.25,
    stable_median_latency: ms(245),
    median_latency: ms(400),
    max_latency: ms(600),
};

const FRUGAL: Targets = Targets {
    profile: "frugal",
    pace: Pace::FRUGAL,
    messages_per_op: 0.50,
    stable_median_latency: ms(900),
    median_latency: ms(1100),
    max_latency: secs(2),
};

const SWIFT: Targets = Targets {
    profile: "swift",
    pace: Pace::Direct,
    messages_per_op: 12.5,
    stable_median_latency: ms(100),
    median_latency: ms(112),
    max_latency: ms(125),
};

impl Targets {
    /// Asserts that a cost in msgs/op is at most the target, which has two decimal places.
    fn assert_message_cost(&self, cost: f64) {
        eprintln!("{}: {cost:.3} messages per op", self.profile);
        assert!(
            cost < self.messages_per_op + 0.005,
            "{cost} messages per op"
        );
    }

    fn assert_latency(&self, times: &DeliveryTimes) {
        let median = times.quantile(0.5);
        let max = times.max();
        eprintln!("{}: median {median:?}, max {max:?}", self.profile);
        assert!(median < self.median_latency, "median {median:?}");
        assert!(max < self.max_latency, "max {max:?}");
    }
}

/// Returns the client workload of challenges 3a to 3c.
fn light_load() -> Load {
    Load::of(workload::Broadcast)
        .rate(10.0)
        .time_limit(secs(20))
}

/// Returns the messages between nodes per operation, from a time on.
fn cost_since(run: &Run, start: Duration) -> f64 {
    let journal = run.journal();
    let count_sent_by = |prefix| {
        journal
            .events()
            .iter()
            .filter(|event| event.kind == EventKind::Send && event.time >= journal.origin() + start)
            .filter(|event| journal.name(event.message.src).starts_with(prefix))
            .filter(|event| journal.name(event.message.dest).starts_with('n'))
            .count()
    };
    count_sent_by('n') as f64 / count_sent_by('c') as f64
}

/// Challenge 3a.
#[test]
fn single_node_sends_no_messages() {
    for_each_seed(|seed| {
        let run = cluster(seed, 1, Pace::BALANCED).run(light_load());
        run.assert_valid();
        assert_eq!(run.messages_per_op(), 0.0);
    });
}

/// Challenge 3b.
#[test]
fn five_nodes_deliver_within_a_second() {
    for_each_seed(|seed| {
        let run = cluster(seed, 5, Pace::BALANCED)
            .latency(Latency::constant(ms(0)))
            .run(light_load());
        run.assert_valid();
        assert_eq!(run.ok_fraction(), 1.0);
        // The stable latency is the time until a value appears in every read. Quantile 1.0 is the maximum.
        assert!(run.stable_latency(1.0) < secs(1));
    });
}

/// Challenge 3c: a partition delays values but does not lose any.
#[test]
fn every_value_is_delivered_after_a_partition_heals() {
    for_each_seed(|seed| {
        let run = cluster(seed, 5, Pace::BALANCED)
            .latency(Latency::constant(ms(0)))
            .nemesis(Partition::halves().every(secs(5)))
            .run(light_load());
        run.assert_valid();
        assert_eq!(run.ok_fraction(), 1.0);
        assert!(run.net().dropped > 0, "the partition never cut anything");
    });
}

/// Challenge 3d with the `balanced` profile, and challenge 3e with the `frugal` profile, from the first value on.
#[test]
fn profiles_meet_their_targets() {
    for targets in [BALANCED, FRUGAL] {
        for_each_seed(|seed| {
            let run = cluster(seed, 25, targets.pace)
                .record_all_messages()
                .run(load());
            run.assert_valid();
            targets.assert_message_cost(run.messages_per_op());
            assert!(run.stable_latency(0.5) <= targets.stable_median_latency);
            targets.assert_latency(&DeliveryTimes::from_run(&run, 25));
        });
    }
}

/// During the first second, every message is delayed by up to 100 ms. This imitates a machine that is still busy
/// starting the cluster. The nodes spend more messages while the network is slow, and must stop once it is not.
#[test]
fn profiles_meet_their_targets_after_a_slow_start() {
    for targets in [BALANCED, FRUGAL] {
        for_each_seed(|seed| {
            let run = cluster(seed, 25, targets.pace)
                .nemesis(Delays::of(1.0, ms(100)).between(secs(0), secs(1)))
                .record_all_messages()
                .run(load());
            run.assert_valid();
            // The first second has about 50 values, and `frugal` sends little else.
            assert!(run.net().delayed > 25, "too few messages were delayed");
            targets.assert_message_cost(cost_since(&run, secs(3)));
            let times = DeliveryTimes::from_run(&run, 25);
            assert!(times.max() < targets.max_latency + ms(200));
            targets.assert_latency(&times.since(ms(1200)));
        });
    }
}

/// With the `swift` profile, a value reaches all nodes in a single hop of 100 ms.
#[test]
fn swift_profile_delivers_in_one_hop() {
    for_seeds(3, |seed| {
        let run = cluster(seed, 25, Pace::Direct)
            .record_all_messages()
            .run(load());
        run.assert_valid();
        // Each broadcast costs 24 messages, one per peer, and a read costs none. The target assumes that half of the
        // operations are broadcasts. The actual fraction varies between runs, so scale the target to match.
        let times = DeliveryTimes::from_run(&run, 25);
        let broadcasts_per_op = times.count() as f64 / run.operations() as f64;
        let cost = run.messages_per_op();
        assert!(
            cost <= SWIFT.messages_per_op * broadcasts_per_op / 0.5,
            "{cost}"
        );
        SWIFT.assert_latency(&times);
    });
}

/// During the first second, every message is delayed by up to 100 ms. Values that are broadcast later must still arrive
/// in one hop.
#[test]
fn swift_profile_delivers_in_one_hop_after_a_slow_start() {
    for_seeds(2, |seed| {
        let run = cluster(seed, 25, Pace::Direct)
            .nemesis(Delays::of(1.0, ms(100)).between(secs(0), secs(1)))
            .record_all_messages()
            .run(load());
        run.assert_valid();
        let times = DeliveryTimes::from_run(&run, 25);
        assert!(times.max() < SWIFT.max_latency + ms(100));
        // Skip the first 1.2 s. A message that was delayed during the first second may still be in flight until then,
        // and later messages to the same node can queue behind it.
        SWIFT.assert_latency(&times.since(ms(1200)));
    });
}
