//! Tests the connected latency and the cost of the default profile while a fault lasts. `DESIGN.md` states these bounds.

use std::time::Duration;

use broadcast::Pace;
use eddy_harness::nemesis::{Fault, Partition, Pause, Target};
use eddy_harness::net::Latency;
use eddy_harness::simulation::{Run, for_each_seed, for_seeds, ms, secs};

use crate::common::{cluster, load};

fn assert_within(name: &str, run: &Run, max_latency: Duration, max_cost: f64) {
    run.assert_valid();
    let median = run.connected_latency(0.5);
    let max = run.connected_latency(1.0);
    let cost = run.messages_per_op();
    let result = format!("{name}: {cost:.2} msgs/op, median {median:?}, max {max:?}");
    eprintln!("{result}");
    assert!(
        median <= secs(1) && max <= max_latency && cost <= max_cost,
        "{result}"
    );
}

#[test]
fn partitions_of_25_nodes() {
    for_each_seed(|seed| {
        let run = cluster(seed, 25, Pace::BALANCED)
            .nemesis(Partition::any().every(secs(10)))
            .run(load());
        assert!(run.net().dropped > 0, "the partition never cut anything");
        assert_within("partitions", &run, secs(3), 4.0);
    });
}

#[test]
fn partitions_of_challenge_3c() {
    for_each_seed(|seed| {
        let run = cluster(seed, 5, Pace::BALANCED)
            .latency(Latency::constant(Duration::ZERO))
            .nemesis(Partition::any().every(secs(10)))
            .run(load().rate(10.0));
        assert_within("3c", &run, secs(2), 8.0);
    });
}

#[test]
fn pause_of_the_hub_and_of_the_next_five_nodes() {
    for paused_count in [1, 6] {
        for_seeds(2, |seed| {
            // The pause begins anywhere in the first rounds.
            let from = ms(seed.derive("pause").0 % 2000);
            let mut simulation = cluster(seed, 25, Pace::BALANCED);
            for node in 0..paused_count {
                simulation =
                    simulation.nemesis(Pause::of(Target::Node(node)).between(from, secs(19)));
            }
            let run = simulation.run(load());
            assert_eq!(run.pauses(), paused_count);
            assert_within(&format!("{paused_count} paused"), &run, secs(2), 6.0);
        });
    }
}

/// The stranded nodes all have the same partner, so each pause makes all of them look for another.
#[test]
fn pauses_one_after_another() {
    for_seeds(2, |seed| {
        let gap = ms(500 + seed.derive("gap").0 % 2000);
        let mut simulation = cluster(seed, 25, Pace::BALANCED);
        for node in 0..6 {
            let from = secs(2) + gap * node as u32;
            simulation = simulation.nemesis(Pause::of(Target::Node(node)).between(from, secs(19)));
        }
        let run = simulation.run(load());
        assert_eq!(run.pauses(), 6);
        assert_within(&format!("paused {gap:?} apart"), &run, secs(3), 8.0);
    });
}

/// Each outage that the leaves notice makes all of them ping each other.
#[test]
fn hub_that_comes_and_goes() {
    for_seeds(2, |seed| {
        let period = ms(1000 + seed.derive("period").0 % 2000);
        let mut simulation = cluster(seed, 25, Pace::BALANCED);
        let starts = (1..).map(|turn| period * turn);
        for from in starts.take_while(|&from| from < secs(19)) {
            let pause = Pause::of(Target::Node(0)).between(from, from + period * 2 / 3);
            simulation = simulation.nemesis(pause);
        }
        let run = simulation.run(load());
        assert!(run.pauses() >= 6);
        assert_within(&format!("paused every {period:?}"), &run, secs(3), 15.0);
    });
}
