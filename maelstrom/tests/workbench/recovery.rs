//! Tests how the commands report programs that recover, are slow, or are stuck.

use std::fs;

use serde_json::Value as Json;

use crate::comparing::{can_simulate, eddy, test_directory};

/// A broadcast node that periodically sends its whole set to all peers. Its arguments are the gossip interval in
/// seconds, followed by the nodes that refuse every read.
const GOSSIP: &str = r#"
import json, os, select, sys, time
interval, refusing = float(sys.argv[1]), sys.argv[2:]
me, nodes, values, rest, due = "", [], set(), b"", time.monotonic() + interval
def send(dest, body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)
while True:
    if select.select([0], [], [], max(0.001, due - time.monotonic()))[0]:
        data = os.read(0, 1 << 16)
        if not data:
            break
        *lines, rest = (rest + data).split(b"\n")
        for message in map(json.loads, lines):
            body = message["body"]
            kind = body["type"]
            reply = {"type": kind + "_ok"}
            if kind == "init":
                me, nodes = body["node_id"], body["node_ids"]
            elif kind == "gossip":
                values.update(body["values"])
                continue
            elif kind == "broadcast":
                values.add(body["message"])
            elif kind == "read" and me in refusing:
                reply = {"type": "error", "code": 11, "text": "busy"}
            elif kind == "read":
                reply["messages"] = sorted(values)
            send(message["src"], {**reply, "in_reply_to": body["msg_id"]})
    if time.monotonic() >= due:
        due += interval
        for peer in nodes:
            if peer != me:
                send(peer, {"type": "gossip", "values": sorted(values)})
"#;

/// Runs `eddy test` on a small cluster of gossip nodes, and returns the output with whitespace collapsed.
fn test(options: &str, arguments: &str, code: i32) -> String {
    let dir = test_directory();
    fs::write(dir.path().join("gossip.py"), GOSSIP).unwrap();
    let small_cluster = "--node-count 3 --rate 10 --time-limit 3 --bin /usr/bin/env";
    let command = format!("test {options} {small_cluster} -- python3 -S gossip.py {arguments}");
    let screen = eddy(&dir, &command, code);
    Vec::from_iter(screen.split_whitespace()).join(" ")
}

#[test]
fn slow_gossip_fails_the_challenge_as_slow_and_passes_the_swarm() {
    if !can_simulate() {
        return;
    }
    let challenge = test("3b --seed 1", "20", 1);
    assert!(
        challenge.contains("Slow, which makes the run invalid: "),
        "{challenge}"
    );
    let swarm = test("3b --swarm --seed 1", "20", 0);
    for text in ["Recovery: 1 run slow.", "note: slow in 1 run. Seed 1: "] {
        assert!(swarm.contains(text), "{swarm}");
    }
}

#[test]
fn node_that_refuses_every_read_is_stuck() {
    if !can_simulate() {
        return;
    }
    let screen = test("3b --seed 1", "1 n2", 1);
    let reason = "Stuck, although the run is valid: n2 refused every read for 6";
    assert!(screen.contains(reason), "{screen}");
}

#[test]
fn swarm_reports_the_recovery_time_and_the_failovers() {
    if !can_simulate() {
        return;
    }
    let result: Json = serde_json::from_str(&test("3c --swarm --seed 3 --json", "2", 0)).unwrap();
    let recovery = &result["recovery"];
    assert_eq!(recovery["recovered"], 1, "{recovery}");
    assert!(recovery["worst-s"].as_f64().unwrap() < 3.0, "{recovery}");
    assert!(recovery["outages"].as_u64() > Some(0), "{recovery}");
    assert_eq!(recovery["failovers"], recovery["outages"]);
}
