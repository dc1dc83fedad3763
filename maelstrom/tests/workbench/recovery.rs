//! Tests what `eddy test` reports about a cluster's recovery after the faults end. A cluster is reported as
//! *recovered*, *slow* (it recovers, but late) or *stuck* (it does not recover). Some tests use a swarm (`--swarm`),
//! which is a search over many randomized runs. `3b` and `3c` are the names of Fly.io's broadcast challenges.

use std::fs;

use serde_json::Value as Json;

use crate::comparing::{can_simulate, create_test_directory, run_eddy};

/// A broadcast node that periodically sends its whole set to all peers. Its arguments are the gossip interval in
/// seconds, followed by the names of any nodes that should reject all reads.
const GOSSIP_NODE: &str = r#"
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

/// Runs `eddy test` on a small cluster of `GOSSIP_NODE`s, and asserts that it exits with `expected_exit_code`. Returns
/// the output, with consecutive whitespace collapsed into one space.
fn run_gossip_test(eddy_options: &str, node_arguments: &str, expected_exit_code: i32) -> String {
    let dir = create_test_directory();
    fs::write(dir.path().join("gossip.py"), GOSSIP_NODE).unwrap();
    let small_cluster = "--node-count 3 --rate 10 --time-limit 3 --bin /usr/bin/env";
    let command =
        format!("test {eddy_options} {small_cluster} -- python3 -S gossip.py {node_arguments}");
    let console_output = run_eddy(&dir, &command, expected_exit_code);
    Vec::from_iter(console_output.split_whitespace()).join(" ")
}

#[test]
fn slow_recovery_fails_a_single_run_but_not_a_swarm() {
    if !can_simulate() {
        return;
    }
    let challenge_output = run_gossip_test("3b --seed 1", "20", 1);
    assert!(
        challenge_output.contains("Slow, which makes the run invalid: "),
        "{challenge_output}"
    );
    let swarm_output = run_gossip_test("3b --swarm --seed 1", "20", 0);
    for text in ["Recovery: 1 run slow.", "note: slow in 1 run. Seed 1: "] {
        assert!(swarm_output.contains(text), "{swarm_output}");
    }
}

#[test]
fn node_rejecting_all_reads_is_reported_as_stuck() {
    if !can_simulate() {
        return;
    }
    let console_output = run_gossip_test("3b --seed 1", "1 n2", 1);
    let reason = "Stuck, although the run is valid: n2 refused every read for 6";
    assert!(console_output.contains(reason), "{console_output}");
}

#[test]
fn stuck_run_is_reported_with_the_reason_why_it_cannot_be_shrunk() {
    if !can_simulate() {
        return;
    }
    let console_output = run_gossip_test("3b --seed 1 --shrink", "1 n2", 1);
    for text in [
        "NOT SHRUNK: ",
        "such as a stuck cluster",
        "n2 refused every read",
    ] {
        assert!(console_output.contains(text), "{console_output}");
    }
}

#[test]
fn swarm_reports_the_recovery_time_and_the_failovers() {
    if !can_simulate() {
        return;
    }
    let result: Json =
        serde_json::from_str(&run_gossip_test("3c --swarm --seed 3 --json", "2", 0)).unwrap();
    let recovery = &result["recovery"];
    assert_eq!(recovery["recovered"], 1, "{recovery}");
    assert!(recovery["worst-s"].as_f64().unwrap() < 3.0, "{recovery}");
    assert!(recovery["outages"].as_u64() > Some(0), "{recovery}");
    // After the workload ends, Eddy injects outages that each affect a minority of the nodes. It counts a failover if
    // the other nodes accept writes during an outage.
    assert_eq!(recovery["failovers"], recovery["outages"]);
}
