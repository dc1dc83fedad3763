//! Tests challenges 3a to 3e, and the performance targets of the `frugal`, `balanced` and `swift` profiles. A *profile*
//! is a preset of batching delays, which trade messages against latency.
//!
//! The latency targets apply to the exact delivery time of each value, from its acknowledgement to its arrival at the
//! last node.

use std::time::Duration;

use broadcast::Windows;
use eddy_bench::nemesis::{Delays, Fault, Partition};
use eddy_bench::net::Latency;
use eddy_bench::simulation::{Load, Run, for_each_seed, for_seeds, ms, secs};
use eddy_bench::workload;

use crate::common::{cluster, load};
use crate::delivery::DeliveryTimes;

/// The targets of a profile, for 25 nodes at 100 ms per hop under the load of challenge 3d.
struct Targets {
    profile: &'static str,
    windows: Windows,
    messages_per_op: f64,
    median_latency: Duration,
    max_latency: Duration,
}

const BALANCED: Targets = Targets {
    profile: "balanced",
    windows: Windows::balanced(),
    messages_per_op: 1.10,
    median_latency: ms(400),
    max_latency: ms(600),
};

const FRUGAL: Targets = Targets {
    profile: "frugal",
    windows: Windows::frugal(),
    messages_per_op: 0.52,
    median_latency: secs(1),
    max_latency: secs(2),
};

const SWIFT: Targets = Targets {
    profile: "swift",
    windows: Windows::swift(),
    messages_per_op: 12.5,
    median_latency: ms(112),
    max_latency: ms(125),
};

impl Targets {
    fn assert_message_cost(&self, run: &Run) {
        let cost = run.messages_per_op();
        eprintln!("{}: {cost:.3} messages per op", self.profile);
        assert!(cost <= self.messages_per_op, "{cost} messages per op");
    }

    fn assert_latency(&self, times: &DeliveryTimes) {
        let (median, max) = (times.quantile(0.5), times.max());
        eprintln!("{}: median {median:?}, max {max:?}", self.profile);
        assert!(median < self.median_latency, "median {median:?}");
        assert!(max < self.max_latency, "max {max:?}");
    }
}

/// Returns the load of challenges 3a to 3c.
fn light_load() -> Load {
    Load::of(workload::Broadcast)
        .rate(10.0)
        .time_limit(secs(20))
}

/// Challenge 3a.
#[test]
fn single_node_sends_no_messages() {
    for_each_seed(|seed| {
        let run = cluster(seed, 1, Windows::balanced()).run(light_load());
        run.assert_valid();
        assert_eq!(run.messages_per_op(), 0.0);
    });
}

/// Challenge 3b.
#[test]
fn five_nodes_deliver_within_a_second() {
    for_each_seed(|seed| {
        let run = cluster(seed, 5, Windows::balanced())
            .latency(Latency::constant(ms(0)))
            .run(light_load());
        run.assert_valid();
        assert_eq!(run.ok_fraction(), 1.0);
        assert!(run.stable_latency(1.0) < secs(1));
    });
}

/// Challenge 3c: a partition delays values but does not lose any.
#[test]
fn every_value_is_delivered_after_a_partition_heals() {
    for_each_seed(|seed| {
        let run = cluster(seed, 5, Windows::balanced())
            .latency(Latency::constant(ms(0)))
            .nemesis(Partition::halves().every(secs(5)))
            .run(light_load());
        run.assert_valid();
        assert_eq!(run.ok_fraction(), 1.0);
        assert!(run.net().dropped > 0, "the partition never cut anything");
    });
}

/// Challenge 3d with the `balanced` profile, and challenge 3e with the `frugal` profile. The targets also apply to the
/// values that are broadcast right after startup.
#[test]
fn profiles_meet_their_targets_including_startup() {
    for targets in [BALANCED, FRUGAL] {
        for_each_seed(|seed| {
            let run = cluster(seed, 25, targets.windows)
                .record_all_messages()
                .run(load());
            run.assert_valid();
            targets.assert_message_cost(&run);
            targets.assert_latency(&DeliveryTimes::from_run(&run, 25));
        });
    }
}

/// In the first second every message is up to 100 ms late, as on a machine that is still busy
/// starting the cluster.
#[test]
fn profiles_meet_their_targets_after_a_slow_start() {
    for targets in [BALANCED, FRUGAL] {
        for_each_seed(|seed| {
            let run = cluster(seed, 25, targets.windows)
                .nemesis(Delays::of(1.0, ms(100)).between(secs(0), secs(1)))
                .record_all_messages()
                .run(load());
            run.assert_valid();
            assert!(run.net().delayed > 100, "too few messages were delayed");
            targets.assert_message_cost(&run);
            targets.assert_latency(&DeliveryTimes::from_run(&run, 25));
        });
    }
}

/// With the `swift` profile, a value reaches all nodes in a single hop of 100 ms.
#[test]
fn swift_profile_delivers_in_one_hop() {
    for_seeds(3, |seed| {
        let run = cluster(seed, 25, Windows::swift())
            .record_all_messages()
            .run(load());
        run.assert_valid();
        // Each broadcast costs 24 messages, and the fraction of operations that are broadcasts varies between runs. The
        // target assumes a fraction of 0.5, so it is scaled to the actual fraction.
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

/// Messages are delayed during the first second. Only the values sent in that second are slowed down.
#[test]
fn swift_profile_delivers_in_one_hop_after_a_slow_start() {
    for_seeds(2, |seed| {
        let run = cluster(seed, 25, Windows::swift())
            .nemesis(Delays::of(1.0, ms(100)).between(secs(0), secs(1)))
            .record_all_messages()
            .run(load());
        run.assert_valid();
        let times = DeliveryTimes::from_run(&run, 25);
        assert!(times.max() < SWIFT.max_latency + ms(100));
        // Skip the first 1.2 s, because a message that was delayed in the first second can hold up its receiver for the
        // length of the delay.
        SWIFT.assert_latency(&times.since(ms(1200)));
    });
}

/// No kind of partition causes lost values or many extra messages.
#[test]
fn partitions_cost_less_than_two_messages_per_operation() {
    for windows in [Windows::frugal(), Windows::balanced()] {
        for_each_seed(|seed| {
            let run = cluster(seed, 25, windows)
                .nemesis(Partition::any().every(secs(10)))
                .run(load());
            run.assert_valid();
            assert_eq!(run.ok_fraction(), 1.0);
            assert!(run.net().dropped > 0, "the partition never cut anything");
            assert!(run.messages_per_op() <= 2.0);
        });
    }
}
