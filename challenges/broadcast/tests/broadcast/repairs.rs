//! Tests the guarantees in the README of `dissemination`. The clusters are idle apart from the values that a test
//! sends, so no later value can repair a loss by luck.

use std::ops::Range;
use std::time::Duration;

use broadcast::Pace;
use eddy_harness::net::EventKind;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Run, for_seeds, ms, secs};
use eddy_harness::steering::{Command, Schedule, ScheduledCommand};
use rand::RngExt;
use rand::seq::SliceRandom;
use serde_json::{Value, json};

use crate::common::{cluster, load};
use crate::delivery::DeliveryTimes;

const PACES: [Pace; 4] = [
    Pace::BALANCED,
    Pace::FRUGAL,
    Pace::Direct,
    Pace::Rounds(ms(50)),
];

/// Commands, each with its time.
#[derive(Default)]
struct Script {
    commands: Vec<ScheduledCommand>,
    value_count: usize,
}

impl Script {
    fn add(&mut self, at: Duration, command: Command) {
        self.commands.push(ScheduledCommand { at, command });
    }

    fn write(&mut self, at: Duration, node: usize) {
        let body = json!({"type": "broadcast", "message": self.value_count});
        self.value_count += 1;
        let node = name(node);
        self.add(at, Command::Request { node, body });
    }

    fn cut(&mut self, at: Duration, link: [usize; 2]) {
        let groups = link.map(|node| vec![name(node)]).to_vec();
        let one_way = false;
        self.add(at, Command::Cut { groups, one_way });
    }

    fn kill(&mut self, at: Duration, node: usize) {
        self.add(at, Command::Kill { node: name(node) });
    }

    /// Restarts a node without its disk.
    fn replace(&mut self, at: Duration, node: usize) {
        self.kill(at, node);
        self.add(at, Command::Restart { node: name(node) });
    }

    /// Runs the script. All faults end at `end`.
    fn run(mut self, seed: Seed, node_count: usize, pace: Pace, end: Duration) -> Run {
        self.commands.sort_by_key(|command| command.at);
        let schedule = Schedule::new(self.commands)
            .on_maelstrom_network()
            .expect("no command acts on a message in flight");
        let run = cluster(seed, node_count, pace)
            .commands(schedule)
            .record_all_messages()
            .note(format_args!("{pace:?}"))
            .run(load().rate(0.0).time_limit(end));
        assert!(run.failure().is_none(), "{:?}", run.failure());
        run
    }
}

fn name(node: usize) -> String {
    format!("n{node}")
}

/// Returns the receiver and the values of each message between nodes that has this event in a period.
fn batches(run: &Run, kind: EventKind, period: Range<Duration>) -> Vec<(usize, Vec<Value>)> {
    let journal = run.journal();
    journal
        .events()
        .iter()
        .filter(|event| event.kind == kind && event.message.body.contains(r#""gossip""#))
        .filter(|event| period.contains(&event.time.saturating_sub(journal.origin())))
        .map(|event| {
            let body: Value = serde_json::from_str(&event.message.body).expect("it is JSON");
            let values = body["values"].as_array().cloned().unwrap_or_default();
            (event.message.dest.index(), values)
        })
        .collect()
}

/// Cuts random links, but leaves a path between any two of `nodes`.
fn cut_to_a_connected_network(script: &mut Script, at: Duration, nodes: Range<usize>, seed: Seed) {
    let mut rng = seed.stream("links");
    let mut nodes = Vec::from_iter(nodes);
    nodes.shuffle(&mut rng);
    for (index, &node) in nodes.iter().enumerate().skip(1) {
        let kept = rng.random_range(0..index);
        for earlier in (0..index).filter(|&earlier| earlier != kept && rng.random_bool(0.8)) {
            script.cut(at, [node, nodes[earlier]]);
        }
    }
}

#[test]
fn value_crosses_any_connected_network_with_or_without_the_hub() {
    for_seeds(24, |seed| {
        let mut rng = seed.stream("scenario");
        let node_count = rng.random_range(3..=8);
        let dead_count = rng.random_range(0..2);
        let mut script = Script::default();
        script.write(secs(1), 0);
        let fault_at = ms(rng.random_range(5000..10_000));
        (0..dead_count).for_each(|node| script.kill(fault_at, node));
        cut_to_a_connected_network(&mut script, fault_at, dead_count..node_count, seed);
        let write_at = fault_at + ms(rng.random_range(1..60_000));
        script.write(write_at, rng.random_range(dead_count..node_count));

        let pace = PACES[seed.0 as usize % PACES.len()];
        let run = script.run(seed, node_count, pace, write_at + secs(60));
        let dead_nodes = Vec::from_iter(0..dead_count);
        let max = DeliveryTimes::excluding_nodes(&run, node_count, &dead_nodes).max();
        assert!(max < secs(20), "{max:?}: {}", run.description());
    });
}

#[test]
fn one_survivor_restores_all_other_nodes_while_a_link_is_down() {
    for_seeds(16, |seed| {
        let mut rng = seed.stream("scenario");
        let node_count = [3, 5, 25][rng.random_range(0..3)];
        let survivor = rng.random_range(0..3);
        let mut script = Script::default();
        script.write(secs(1), survivor);
        let fault_at = ms(rng.random_range(5000..20_000));
        script.cut(fault_at, [0, rng.random_range(1..3)]);
        let replaced = Vec::from_iter((0..node_count).filter(|&node| node != survivor));
        replaced
            .iter()
            .for_each(|&node| script.replace(fault_at, node));

        let pace = PACES[seed.0 as usize % PACES.len()];
        let run = script.run(seed, node_count, pace, fault_at + secs(30));
        let arrivals = batches(&run, EventKind::Receive, fault_at..fault_at + secs(15));
        for node in replaced {
            let has_value =
                |(receiver, values): &(usize, Vec<Value>)| *receiver == node && *values == [0];
            assert!(
                arrivals.iter().any(has_value),
                "n{node}: {}",
                run.description()
            );
        }
    });
}

#[test]
fn value_bypasses_dead_nodes_within_two_seconds_however_long_the_cluster_was_idle() {
    for_seeds(8, |seed| {
        let mut rng = seed.stream("scenario");
        let node_count = rng.random_range(3..=64);
        let dead_nodes = Vec::from_iter(0..rng.random_range(1..node_count - 1));
        let mut script = Script::default();
        let mut at = secs(10);
        dead_nodes.iter().for_each(|&node| script.kill(at, node));
        for longest_pause_ms in [1000, 2000, 60_000, 1000] {
            at += ms(rng.random_range(1..longest_pause_ms));
            script.write(at, rng.random_range(dead_nodes.len()..node_count));
        }
        let run = script.run(seed, node_count, Pace::BALANCED, at + secs(5));
        let max = DeliveryTimes::excluding_nodes(&run, node_count, &dead_nodes).max();
        assert!(max <= secs(2), "{max:?}: {}", run.description());
    });
}

/// The last node publishes nothing, so only the hub can notice the broken link.
#[test]
fn idle_leaf_without_a_link_to_the_hub_gets_a_value_within_two_seconds() {
    for_seeds(1, |seed| {
        for node_count in [3, 25, 100] {
            let mut script = Script::default();
            script.cut(secs(10), [0, node_count - 1]);
            script.write(ms(10_100), 1);
            let run = script.run(seed, node_count, Pace::BALANCED, secs(20));
            let max = DeliveryTimes::from_run(&run, node_count).max();
            assert!(max <= secs(2), "{max:?} on {node_count} nodes");
        }
    });
}

/// The hub falls idle between the two values, while the roll call of the first may still be open.
#[test]
fn link_that_breaks_between_two_bursts_is_bypassed() {
    for_seeds(1, |seed| {
        for pause_ms in (300..1000).step_by(100) {
            let mut script = Script::default();
            script.write(secs(10), 0);
            script.cut(secs(10) + ms(pause_ms), [0, 24]);
            script.write(secs(10) + ms(pause_ms + 10), 0);
            let run = script.run(seed, 25, Pace::BALANCED, secs(20));
            let max = DeliveryTimes::from_run(&run, 25).max();
            assert!(max <= secs(2), "{max:?} after {pause_ms} ms");
        }
    });
}

/// Only n1 receives the round, and no node has another value or expects another round.
#[test]
fn value_spreads_if_the_hub_dies_in_the_middle_of_a_round() {
    for_seeds(1, |seed| {
        let mut script = Script::default();
        (2..5).for_each(|leaf| script.cut(secs(10), [0, leaf]));
        script.write(ms(10_100), 1);
        script.kill(ms(10_350), 0);
        let run = script.run(seed, 5, Pace::BALANCED, secs(30));
        let max = DeliveryTimes::excluding_nodes(&run, 5, &[0]).max();
        assert!(max <= secs(2), "{max:?}");
    });
}

/// Returns a script in which five nodes receive `count` values within two seconds.
fn history(count: u32) -> Script {
    let mut script = Script::default();
    (0..count).for_each(|index| script.write(secs(2) * index / count, index as usize % 5));
    script
}

#[test]
fn failover_is_as_fast_and_as_cheap_with_ten_times_the_history() {
    for_seeds(1, |seed| {
        let [short, long] = [500, 5000].map(|count| {
            let mut script = history(count);
            script.write(ms(9900), 3);
            // n4 misses the hub's last round.
            script.cut(ms(9900), [0, 4]);
            script.kill(ms(10_200), 0);
            script.write(ms(10_300), 2);
            let run = script.run(seed, 5, Pace::BALANCED, secs(15));
            let sent = batches(&run, EventKind::Send, secs(9)..secs(15));
            let value_count: usize = sent.iter().map(|(_, values)| values.len()).sum();
            let times = DeliveryTimes::excluding_nodes(&run, 5, &[0]);
            (times.since(secs(9)).max(), value_count)
        });
        assert!(
            long.0 <= short.0 + ms(5) && long.0 <= secs(2),
            "{short:?}, {long:?}"
        );
        assert!(long.1 < 100, "{long:?}");
    });
}

/// The leaves have lost their checkpoints with the old hub, and have none with the new one yet.
#[test]
fn new_value_bypasses_the_history_if_the_hub_dies_right_after_a_restart() {
    for_seeds(1, |seed| {
        let mut script = history(10_000);
        script.replace(secs(5), 0);
        script.write(secs(5), 0);
        script.kill(ms(5150), 0);
        script.write(ms(5200), 2);
        let run = script.run(seed, 5, Pace::BALANCED, secs(15));
        let max = DeliveryTimes::excluding_nodes(&run, 5, &[0])
            .since(secs(5))
            .max();
        assert!(max <= secs(2), "{max:?}");
    });
}

#[test]
fn backlog_travels_in_bounded_messages_at_one_per_round_trip() {
    for_seeds(1, |seed| {
        for node in [0, 4] {
            let mut script = history(5000);
            script.replace(secs(5), node);
            script.write(secs(5), 2);
            let run = script.run(seed, 5, Pace::BALANCED, secs(10));
            let all = batches(&run, EventKind::Send, Duration::ZERO..Duration::MAX);
            assert_eq!(all.iter().map(|(_, values)| values.len()).max(), Some(1024));
            let mut restored: Vec<i64> = batches(&run, EventKind::Receive, secs(5)..secs(7))
                .into_iter()
                .filter(|(receiver, _)| *receiver == node)
                .flat_map(|(_, values)| values)
                .filter_map(|value| value.as_i64())
                .collect();
            restored.sort_unstable();
            restored.dedup();
            assert_eq!(restored.len(), 5001, "n{node}");
        }
    });
}

#[test]
fn star_without_faults_sends_each_value_once_per_receiver() {
    for_seeds(2, |seed| {
        let run = cluster(seed, 25, Pace::Rounds(ms(400)))
            .record_all_messages()
            .run(load().time_limit(secs(5)));
        let sent = batches(&run, EventKind::Send, Duration::ZERO..Duration::MAX);
        let value_count: usize = sent.iter().map(|(_, values)| values.len()).sum();
        assert_eq!(value_count, 24 * DeliveryTimes::from_run(&run, 25).count());
    });
}

#[test]
fn idle_cluster_sends_only_heartbeats_and_backs_off_without_its_hub() {
    for_seeds(1, |seed| {
        // In 160 s, each leaf gets 10 heartbeats, or takes 16 turns of at most five messages.
        for (is_hub_dead, limit) in [(false, 24 * 10), (true, 24 * 16 * 5)] {
            let mut script = Script::default();
            script.write(secs(1), 1);
            if is_hub_dead {
                script.kill(secs(5), 0);
            }
            let run = script.run(seed, 25, Pace::BALANCED, secs(470));
            let count = batches(&run, EventKind::Send, secs(300)..secs(460)).len();
            assert!((1..=limit).contains(&count), "{count}");
        }
    });
}
