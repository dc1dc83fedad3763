//! Tests the connected latency on histories whose answer can be worked out by hand, and against its definition.

use std::time::Duration;

use proptest::prelude::*;
use test_support::seeds::property_cases;

use super::*;
use crate::run::workload::GSet;

/// A history on the nodes a, b, c and d, which the processes 0 to 3 use. Times are in milliseconds.
#[derive(Default)]
struct Script {
    lines: Vec<String>,
}

const NODES: [&str; 4] = ["a", "b", "c", "d"];
const ISOLATE_B: &str = r#"[:isolated {"a" #{"b"}, "b" #{"a" "c" "d"}, "c" #{"b"}, "d" #{"b"}}]"#;
const ISOLATE_C: &str = r#"[:isolated {"c" #{"a" "b" "d"}}]"#;

impl Script {
    /// Starts with the acknowledgment of the value 1 by node a at time 0.
    fn new() -> Script {
        Script::default().add(0, 0, 1)
    }

    fn entry(mut self, ms: u64, entry: &str) -> Script {
        self.lines.push(format!("{entry} :time {}", ms * 1_000_000));
        self
    }

    fn add(self, ms: u64, process: usize, value: usize) -> Script {
        self.entry(ms, &format!("{process} invoke add {value}"))
            .entry(ms, &format!("{process} ok add {value}"))
    }

    fn read(self, ms: u64, process: usize, values: &[usize]) -> Script {
        self.entry(ms, &format!("{process} invoke read nil"))
            .entry(ms, &format!("{process} ok read {values:?}"))
    }

    fn miss(self, ms: u64, process: usize) -> Script {
        self.read(ms, process, &[])
    }

    fn fault(self, ms: u64, f: &str, result: &str) -> Script {
        self.entry(ms, &format!("nemesis info {f} nil"))
            .entry(ms, &format!("nemesis info {f} {result}"))
    }

    fn cut(self, ms: u64, links: &str) -> Script {
        self.fault(ms, "start-partition", links)
    }

    fn heal(self, ms: u64) -> Script {
        self.fault(ms, "stop-partition", ":network-healed")
    }

    fn on_node(self, ms: u64, f: &str, node: &str) -> Script {
        self.fault(ms, f, &format!("{{{node:?} :done}}"))
    }

    fn check(&self, settings: &Settings) -> SetAnalysis {
        let history = eddy_checkers::notation::history(&self.lines.join("\n"));
        check_on(&history, "add", settings)
    }

    /// Ends with a read of the value, and returns its connected latency.
    fn latency_with(self, settings: &Settings) -> Option<u128> {
        let analysis = self.read(10_000, 0, &[1]).check(settings);
        Some(analysis.connected_latency(1.0)?.as_millis())
    }

    fn latency(self) -> Option<u128> {
        self.latency_with(&settings())
    }
}

fn settings() -> Settings {
    Settings::new(&GSet, NODES.map(str::to_owned).into())
}

#[test]
fn clock_stops_during_a_partition() {
    let script = Script::new().cut(100, ISOLATE_B).heal(900).miss(950, 1);
    assert_eq!(script.latency(), Some(150));
}

#[test]
fn slowest_reader_need_not_have_the_last_miss() {
    let analysis = Script::new()
        .cut(100, ISOLATE_B)
        .miss(300, 2)
        .miss(800, 1)
        .heal(900)
        .read(1000, 1, &[1])
        .check(&settings());
    assert_eq!(
        analysis.stable_latency(1.0),
        Some(Duration::from_millis(800))
    );
    let slowest = analysis.slowest_element().unwrap();
    assert_eq!((&*slowest.origin, &*slowest.reader), ("a", "c"));
    assert_eq!(slowest.latency, Duration::from_millis(300));
}

#[test]
fn link_must_work_in_both_directions() {
    let deaf = r#"[:isolated {"b" #{"a" "c" "d"}}]"#;
    let mute = r#"[:isolated {"a" #{"b"}, "c" #{"b"}, "d" #{"b"}}]"#;
    for links in [deaf, mute] {
        assert_eq!(
            Script::new().cut(100, links).miss(500, 1).latency(),
            Some(100)
        );
    }
}

#[test]
fn path_through_other_nodes_counts_while_they_run() {
    let ring = r#"[:isolated {"a" #{"c"}, "b" #{"d"}, "c" #{"a"}, "d" #{"b"}}]"#;
    let script = Script::new()
        .cut(0, ring)
        .on_node(100, "pause", "b")
        .on_node(200, "kill", "d")
        .on_node(700, "resume", "b")
        .miss(750, 2);
    assert_eq!(script.latency(), Some(250));
}

#[test]
fn clock_stops_while_the_origin_or_the_reader_is_paused() {
    for node in ["a", "b"] {
        let script = Script::new()
            .on_node(100, "pause", node)
            .on_node(600, "resume", node)
            .miss(630, 1);
        assert_eq!(script.latency(), Some(130), "{node}");
    }
}

#[test]
fn restart_resets_the_clock_of_the_reader_but_not_of_the_origin() {
    for (node, expected) in [("b", 30), ("a", 130)] {
        let script = Script::new()
            .on_node(100, "kill", node)
            .on_node(600, "start", node)
            .miss(630, 1);
        assert_eq!(script.latency(), Some(expected), "{node}");
    }
}

#[test]
fn action_that_does_not_fit_the_state_of_a_node_is_ignored() {
    let script = Script::new()
        .on_node(50, "start", "b")
        .on_node(100, "kill", "a")
        .on_node(200, "resume", "a")
        .on_node(300, "pause", "a")
        .on_node(400, "start", "a")
        .miss(430, 1);
    assert_eq!(script.latency(), Some(130));
}

#[test]
fn loss_does_not_stop_the_clock() {
    let script = Script::new().fault(100, "start-loss", "0.9").miss(500, 1);
    assert_eq!(script.latency(), Some(500));
}

#[test]
fn crashed_process_stays_on_the_node_of_its_thread() {
    // Process 11 is the successor of process 5, whose thread uses node b.
    let settings = Settings {
        concurrency: 6,
        ..settings()
    };
    let script = Script::new().cut(100, ISOLATE_B).miss(500, 11);
    assert_eq!(script.latency_with(&settings), Some(100));
}

#[test]
fn unacknowledged_value_counts_from_its_first_read() {
    let script = Script::default()
        .entry(0, "1 invoke add 1")
        .entry(10, "1 info add 1")
        .read(200, 2, &[1])
        .cut(300, ISOLATE_B)
        .miss(900, 0);
    assert_eq!(script.latency(), Some(100));
}

#[test]
fn overlapping_partitions_need_the_links_that_remain_cut() {
    let both = || Script::new().cut(100, ISOLATE_B).cut(200, ISOLATE_C);
    let named = both().fault(300, "stop-partition", ISOLATE_C);
    assert_eq!(
        named.miss(350, 1).miss(400, 2).heal(500).latency(),
        Some(200)
    );
    assert_eq!(both().heal(300).miss(350, 1).heal(500).latency(), None);
    assert_eq!(both().heal(300).heal(300).miss(350, 1).latency(), Some(150));
}

#[test]
fn latency_is_unknown_unless_the_history_says_what_a_fault_did() {
    for (f, result) in [
        ("start-partition", ":majority"),
        ("start-partition", r#"[:isolated {"a" #{"stranger"}}]"#),
        ("stop-partition", ":timeout"),
        ("kill", ":one"),
        ("start", ISOLATE_B),
    ] {
        let script = Script::new().fault(100, f, result).miss(500, 1);
        assert_eq!(script.latency(), None, "{f} {result}");
    }
    let without_result = Script::new().entry(100, "nemesis info start-partition :one");
    assert_eq!(without_result.miss(500, 1).latency(), None);
}

#[test]
fn unknown_nodes_matter_only_with_faults() {
    let settings = Settings::with_unknown_nodes(&GSet);
    assert_eq!(
        Script::new().miss(500, 1).latency_with(&settings),
        Some(500)
    );
    let script = Script::new().cut(100, ISOLATE_B).miss(500, 1);
    assert_eq!(script.latency_with(&settings), None);
}

/// Plays one step per millisecond, and runs a stopwatch for each value and reader. A step consists of a kind, a node and
/// random bits. Returns the history and its connected latencies in ascending order.
fn play(steps: &[(u8, usize, u16)]) -> (Script, Vec<u64>) {
    struct Added {
        origin: usize,
        stopwatches: [u64; 4],
        at_last_miss: [u64; 4],
    }
    let mut script = Script::default();
    let mut values: Vec<Added> = Vec::new();
    let mut stopped_by = [None; 4];
    let mut cut_bits = None;
    let is_set = |bits: u16, index: usize| bits >> (index % 16) & 1 == 1;
    for (&(kind, node, bits), ms) in steps.iter().zip(0..) {
        script = match (kind, stopped_by[node]) {
            (0..=1, None) => {
                values.push(Added {
                    origin: node,
                    stopwatches: [0; 4],
                    at_last_miss: [0; 4],
                });
                script.add(ms, node, values.len() - 1)
            }
            (2..=5, None) => {
                let (seen, missed): (Vec<usize>, Vec<usize>) =
                    (0..values.len()).partition(|&value| is_set(bits, value));
                for value in missed {
                    values[value].at_last_miss[node] = values[value].stopwatches[node];
                }
                script.read(ms, node, &seen)
            }
            (6..=7, _) if cut_bits.is_some() => {
                cut_bits = None;
                script.heal(ms)
            }
            (6..=7, _) => {
                cut_bits = Some(bits);
                let entries = (0..4).map(|to| {
                    let senders = (0..4).filter(|from| is_set(bits, 4 * to + from));
                    let senders = Vec::from_iter(senders.map(|from| NODES[from]));
                    format!("{:?} {senders:?} ", NODES[to])
                });
                script.cut(
                    ms,
                    &format!("[:isolated {{{}}}]", String::from_iter(entries)),
                )
            }
            (8.., None) => {
                let f = if kind == 8 { "kill" } else { "pause" };
                stopped_by[node] = Some(f);
                script.on_node(ms, f, NODES[node])
            }
            (_, Some(f)) => {
                stopped_by[node] = None;
                if f == "kill" {
                    for value in &mut values {
                        value.stopwatches[node] = 0;
                    }
                }
                script.on_node(
                    ms,
                    if f == "kill" { "start" } else { "resume" },
                    NODES[node],
                )
            }
        };
        let cut = cut_bits.unwrap_or(0);
        let has_link = |a: usize, b: usize| {
            let is_cut = a != b && (is_set(cut, 4 * a + b) || is_set(cut, 4 * b + a));
            stopped_by[a].is_none() && stopped_by[b].is_none() && !is_cut
        };
        for value in &mut values {
            let mut reached = vec![value.origin];
            for _ in 0..3 {
                reached = (0..4)
                    .filter(|&next| reached.iter().any(|&node| has_link(node, next)))
                    .collect();
            }
            for node in reached {
                value.stopwatches[node] += 1;
            }
        }
    }
    let script = script.read(steps.len() as u64, 0, &Vec::from_iter(0..values.len()));
    let mut latencies: Vec<u64> = values
        .iter()
        .map(|value| value.at_last_miss.into_iter().fold(0, u64::max))
        .collect();
    latencies.sort_unstable();
    (script, latencies)
}

/// Returns the quantile that selects each of `count` latencies.
fn quantiles(count: usize) -> impl Iterator<Item = f64> {
    (0..count).map(move |rank| (rank as f64 + 0.5) / count as f64)
}

proptest! {
    #![proptest_config(property_cases(200))]

    #[test]
    fn connected_latency_matches_stopwatches_and_never_exceeds_stable_latency(
        steps in prop::collection::vec((0..10u8, 0..4usize, any::<u16>()), 0..60)
    ) {
        let (script, expected) = play(&steps);
        let analysis = script.check(&settings());
        for (quantile, &ms) in quantiles(expected.len()).zip(&expected) {
            prop_assert_eq!(analysis.connected_latency(quantile), Some(Duration::from_millis(ms)));
            prop_assert!(analysis.connected_latency(quantile) <= analysis.stable_latency(quantile));
        }
    }

    #[test]
    fn connected_latency_equals_stable_latency_without_faults(
        steps in prop::collection::vec((0..6u8, 0..4usize, any::<u16>()), 0..60)
    ) {
        let (script, expected) = play(&steps);
        let analysis = script.check(&settings());
        for quantile in quantiles(expected.len()) {
            prop_assert_eq!(analysis.connected_latency(quantile), analysis.stable_latency(quantile));
        }
    }
}
