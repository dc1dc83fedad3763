//! Tests the connected latency of whole runs. The harness's own tests have histories that are worked out by hand.

use std::fs;

use broadcast::{Pace, Strategy};
use eddy::nemesis::{Fault, Faults, Partition, Schedule};
use eddy::net::Latency;
use eddy::simulation::{Load, Run, Simulation, ms, secs};
use eddy::workload::Broadcast;
use glomers::Context;
use serde_json::{Value as Json, json};
use tempfile::TempDir;

use crate::comparing::{can_simulate, run_eddy, write_python_program};
use crate::console::parse_json;
use crate::executable::workspace_binary;

/// A counter that uses no store. Its argument is the interval at which it sends its totals to its peers, in seconds.
const GOSSIP_COUNTER: &str = r#"
import json, sys, threading, time
totals, lock = {}, threading.Lock()
def send(dest, body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)
def gossip(peers):
    while True:
        time.sleep(float(sys.argv[1]))
        with lock:
            for peer in peers:
                send(peer, {"type": "totals", "totals": totals})
for line in sys.stdin:
    message = json.loads(line)
    body, me = message["body"], message["dest"]
    with lock:
        for node, total in body.get("totals", {}).items():
            totals[node] = max(total, totals.get(node, 0))
        totals[me] = totals.get(me, 0) + body.get("delta", 0)
        if body["type"] == "init":
            threading.Thread(target=gossip, args=([n for n in body["node_ids"] if n != me],), daemon=True).start()
        if "msg_id" in body:
            extra = {"value": sum(totals.values())} if body["type"] == "read" else {}
            send(message["src"], {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **extra})
"#;

fn run(strategy: Strategy, faults: impl IntoIterator<Item = Schedule>) -> Run {
    let simulation = Simulation::new(1)
        .nodes(5, move |cx: &Context| strategy.node(cx, Pace::BALANCED))
        .latency(Latency::constant(ms(10)));
    let run = faults
        .into_iter()
        .fold(simulation, Simulation::nemesis)
        .run(Load::of(Broadcast).rate(50.0).time_limit(secs(12)));
    run.assert_valid();
    run
}

#[test]
fn overlapping_partitions_stop_the_clock() {
    let run = run(
        Strategy::Gossip,
        [
            Partition::halves().between(secs(1), secs(9)),
            Partition::one_way().between(secs(2), secs(4)),
        ],
    );
    assert!(run.stable_latency(1.0) > secs(7));
    assert!((ms(1)..secs(4)).contains(&run.connected_latency(1.0)));
}

#[test]
fn paused_hub_delays_values_between_connected_nodes() {
    let pause = Faults::default()
        .find("pause-first")
        .unwrap()
        .schedule(secs(2));
    assert!(run(Strategy::Simple, [pause]).connected_latency(1.0) > secs(9));
}

/// Returns the user's maximum of a latency from the table of `eddy test`.
fn max_in_table(text: &str, latency: &str) -> f64 {
    let (_, rows) = text
        .split_once(&format!("\n{latency} latency: "))
        .expect(text);
    let row = rows
        .lines()
        .find(|line| line.starts_with("max ms"))
        .unwrap();
    row.split_whitespace().nth(2).unwrap().parse().unwrap()
}

#[test]
#[ignore = "needs Python and ptrace"]
fn challenge_4_tells_a_slow_counter_from_a_long_partition() {
    if !can_simulate() {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    write_python_program(&dir, "counter", GOSSIP_COUNTER);
    let fast = run_eddy(&dir, "test 4 --seeds 3 -v --bin counter -- 0.2", 0);
    let connected = max_in_table(&fast, "connected");
    assert!(connected > 3000.0, "{fast}");
    // The totals may travel through a third node, which takes two intervals.
    assert!(max_in_table(&fast, "healed") <= 410.0, "{fast}");
    assert!(fast.contains("a write can cross partitions"), "{fast}");
    let named = format!("with a connected latency of {connected} ms.");
    assert!(unwrapped(&fast).contains(&named), "{fast}");

    let slow = run_eddy(&dir, "test 4 --seeds 3 --bin counter -- 2", 0);
    assert!(max_in_table(&slow, "healed") > 1500.0, "{slow}");
    let page = fs::read_to_string(dir.path().join("store/latest/index.html")).unwrap();
    assert!(page.contains("healed latency"));
    let ranking = run_eddy(&dir, "rank 4 --seeds 3 --bin counter -- 0.2", 0);
    assert!(ranking.contains("healed latency: "), "{ranking}");
}

fn unwrapped(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}

/// What `eddy test -v` says about the slowest write of a run, beside the entries of its history that it must describe.
struct Cited {
    /// The output, on one line.
    text: String,
    /// The entry `slowest-value` of the results.
    slowest: Json,
    history: Vec<Json>,
}

impl Cited {
    /// Runs one of our simple solutions on two nodes without faults.
    fn run(workload: &str, options: &str) -> Option<Cited> {
        let bin = workspace_binary(workload).filter(|_| can_simulate())?;
        let dir = TempDir::new().unwrap();
        let command = format!(
            "test -v -w {workload} --bench simulated --seed 1 --node-count 2 --time-limit 3 {options} --bin {} -- --strategy simple",
            bin.display()
        );
        let text = unwrapped(&run_eddy(&dir, &command, 0));
        let read = |name| fs::read_to_string(dir.path().join("store/latest").join(name)).unwrap();
        let results = parse_json(&read("results.json"));
        let slowest = results["workload"]["slowest-value"].clone();
        assert_eq!(
            slowest["latency-ms"],
            results["workload"]["connected-latencies"]["1"]
        );
        Some(Cited {
            text,
            slowest,
            history: read("history.jsonl").lines().map(parse_json).collect(),
        })
    }

    /// Returns the positions of the entries of one type, at the node and the time that two fields of `slowest` name.
    fn positions(&self, kind: &str, node: &str, time: &str) -> Vec<usize> {
        let is_cited = |entry: &Json| {
            entry["type"] == kind
                && entry["process"]
                    .as_u64()
                    .is_some_and(|process| self.slowest[node] == format!("n{}", process % 2))
                && entry["time"].as_u64().map(|ns| ns / 1_000_000) == self.slowest[time].as_u64()
        };
        (0..self.history.len())
            .filter(|&index| is_cited(&self.history[index]))
            .collect()
    }

    /// Returns the acknowledgements at the cited time and origin.
    fn writes(&self) -> impl Iterator<Item = &Json> {
        let positions = self.positions("ok", "origin", "known-ms");
        positions.into_iter().map(|index| &self.history[index])
    }

    /// Returns the completions of the operations that began at the cited time and reader.
    fn reads(&self) -> impl Iterator<Item = &Json> {
        let positions = self.positions("invoke", "reader", "missed-ms");
        positions.into_iter().filter_map(|index| {
            let process = &self.history[index]["process"];
            self.history[index + 1..]
                .iter()
                .find(|entry| entry["process"] == *process)
        })
    }

    #[track_caller]
    fn assert_says(&self, write: &str, miss: &str) {
        let node = |field: &str| self.slowest[field].as_str().unwrap();
        let seconds = |field: &str| self.slowest[field].as_f64().unwrap() / 1000.0;
        let expected = format!(
            "The slowest write was {write}, with a connected latency of {} ms. {} acknowledged it at {:.3} s, and {} {miss} at {:.3} s.",
            self.slowest["latency-ms"],
            node("origin"),
            seconds("known-ms"),
            node("reader"),
            seconds("missed-ms")
        );
        assert!(self.text.contains(&expected), "{expected}\n{}", self.text);
    }
}

#[test]
#[ignore = "needs Python and ptrace"]
fn slowest_add_of_a_counter_is_in_the_history() {
    let Some(cited) = Cited::run("g-counter", "--rate 100") else {
        return;
    };
    let [value, total, read] = ["value", "total", "read"].map(|field| &cited.slowest[field]);
    let is_add = |entry: &&Json| entry["type"] == "ok" && entry["f"] == "add";
    let add = cited
        .writes()
        .filter(is_add)
        .find(|add| add["value"] == *value)
        .unwrap();
    let sum: u64 = cited.history[..=add["index"].as_u64().unwrap() as usize]
        .iter()
        .filter(is_add)
        .map(|add| add["value"].as_u64().unwrap())
        .sum();
    assert_eq!(*total, sum);
    assert!(read.as_u64().unwrap() < sum);
    assert!(
        cited
            .reads()
            .any(|entry| entry["f"] == "read" && entry["value"] == *read)
    );
    cited.assert_says(
        &format!("the add of {value} that brought the total to {total}"),
        &format!("still read {read}"),
    );
}

#[test]
#[ignore = "needs Python and ptrace"]
fn slowest_message_of_a_log_is_in_the_history() {
    let Some(cited) = Cited::run("kafka", "--rate 300 --concurrency 2n") else {
        return;
    };
    let [value, key, offset] = ["value", "key", "offset"].map(|field| &cited.slowest[field]);
    let send = json!([["send", key, [offset, value]]]);
    assert!(cited.writes().any(|entry| entry["value"] == send));
    assert!(cited.reads().any(|entry| {
        let messages = &entry["value"][0][1][key.as_str().unwrap()];
        entry["f"] == "poll" && messages[0].is_null()
    }));
    cited.assert_says(
        &format!("message {value} at offset {offset} of key {key}"),
        "still returned no message for that key",
    );
}

#[test]
#[ignore = "needs Python and ptrace"]
fn slowest_write_of_a_register_is_in_the_history() {
    let options = "--rate 300 --concurrency 2n --consistency-models read-committed";
    let Some(cited) = Cited::run("txn-rw-register", options) else {
        return;
    };
    let [value, key] = ["value", "key"].map(|field| &cited.slowest[field]);
    let has_step = |entry: &Json, f: &str, value: &Json| {
        entry["value"]
            .as_array()
            .unwrap()
            .contains(&json!([f, key, value]))
    };
    let write = cited
        .writes()
        .find(|entry| has_step(entry, "w", value))
        .unwrap();
    let earlier = &cited.history[..write["index"].as_u64().unwrap() as usize];
    let is_earlier_state = |value: &Json| {
        value.is_null()
            || earlier
                .iter()
                .any(|entry| entry["type"] == "ok" && has_step(entry, "w", value))
    };
    let mut steps = cited
        .reads()
        .flat_map(|entry| entry["value"].as_array().unwrap());
    assert!(steps.any(|step| step[0] == "r" && step[1] == *key && is_earlier_state(&step[2])));
    cited.assert_says(
        &format!("value {value} to key {key}"),
        "still read an earlier state of that key",
    );
}
