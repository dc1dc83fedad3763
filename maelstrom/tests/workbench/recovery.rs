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

/// A broadcast node that sends its values to each peer every second until the peer confirms them. It gives up on a peer
/// after 25 failures in a row.
const IMPATIENT_NODE: &str = r#"
import json, os, select, sys, time
me, values, confirmed, failures, rest, due = "", set(), {}, {}, b"", time.monotonic() + 1
def send(dest, body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)
while True:
    if select.select([0], [], [], max(0.001, due - time.monotonic()))[0]:
        data = os.read(0, 1 << 16)
        if not data:
            break
        *lines, rest = (rest + data).split(b"\n")
        for message in map(json.loads, lines):
            body, src = message["body"], message["src"]
            reply = {"type": body["type"] + "_ok"}
            if body["type"] == "gossip_ok":
                confirmed[src], failures[src] = body["in_reply_to"], 0
                continue
            if body["type"] == "init":
                me = body["node_id"]
                failures = {peer: 0 for peer in body["node_ids"] if peer != me}
            elif body["type"] == "read":
                reply["messages"] = sorted(values)
            values.update(body.get("values", [body["message"]] if "message" in body else []))
            send(src, {**reply, "in_reply_to": body["msg_id"]})
    if time.monotonic() >= due:
        due += 1
        for peer in failures:
            if failures[peer] < 25 and confirmed.get(peer, 0) < len(values):
                send(peer, {"type": "gossip", "values": sorted(values), "msg_id": len(values)})
                failures[peer] += 1
                if failures[peer] == 25:
                    print("giving up on", peer, file=sys.stderr, flush=True)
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

/// Returns the arguments of the replay command in Eddy's output.
fn replay_arguments(output: &str) -> &str {
    let line = output.lines().find(|line| line.starts_with("replay:"));
    line.expect(output).split_once("eddy ").unwrap().1
}

#[test]
fn failure_in_an_outage_is_recorded_explained_shrunk_and_replayed() {
    if !can_simulate() {
        return;
    }
    let dir = create_test_directory();
    fs::write(dir.path().join("node.py"), IMPATIENT_NODE).unwrap();
    let options = "--swarm --seed 3 --shrink --node-count 3 --time-limit 1 --bin /usr/bin/env";
    let shrunk = run_eddy(&dir, &format!("test 3c {options} -- python3 -S node.py"), 1);
    assert!(
        shrunk.contains("to 1 operation and 1 fault on 2 nodes"),
        "{shrunk}"
    );

    let replayed = run_eddy(&dir, replay_arguments(&shrunk), 1);
    let page = fs::read_to_string(dir.path().join("store/latest/index.html")).unwrap();
    // Without operations, Maelstrom's verdict is unknown.
    let analyzed = run_eddy(&dir, "analyze", 2);
    for text in [shrunk, replayed, page, analyzed] {
        let text = Vec::from_iter(text.split_whitespace()).join(" ");
        for evidence in [
            "stopped sending gossip",
            "A partition separated",
            "giving up on",
        ] {
            assert!(text.contains(evidence), "{evidence}: {text}");
        }
    }
    let messages = run_eddy(&dir, "messages", 0);
    for text in ["Eddy: outage in which", "partitioned", "giving up on"] {
        assert!(messages.contains(text), "{text}: {messages}");
    }
    let history = fs::read_to_string(dir.path().join("store/latest/history.edn")).unwrap();
    assert!(!history.contains("start-partition"), "{history}");
}

#[test]
fn replay_of_a_valid_but_stuck_run_fails() {
    if !can_simulate() {
        return;
    }
    let dir = create_test_directory();
    fs::write(dir.path().join("gossip.py"), GOSSIP_NODE).unwrap();
    let options =
        "--seed 1 --node-count 3 --time-limit 1 --bin /usr/bin/env -- python3 -S gossip.py 1 n2";
    let assessed = run_eddy(&dir, &format!("test 3b {options}"), 1);
    assert!(run_eddy(&dir, replay_arguments(&assessed), 1).contains("n2 refused every read"));

    // With `-w`, the exit code is Maelstrom's, so the printed command needs another option.
    let summary = run_eddy(&dir, &format!("test --simulate -w broadcast {options}"), 0);
    let (_, command) = summary
        .lines()
        .find_map(|line| line.strip_prefix("repeat:")?.split_once("eddy "))
        .unwrap();
    assert!(run_eddy(&dir, command, 1).contains("n2 refused every read"));
}

#[test]
fn storm_is_the_nodes_bug_and_has_a_replay() {
    if !can_simulate() {
        return;
    }
    let dir = create_test_directory();
    // Every message but `init` goes to n0, even on n0.
    let node = r#"
import json, sys
for line in sys.stdin:
    message = json.loads(line)
    reply = {"type": "init_ok", "in_reply_to": message["body"]["msg_id"]}
    if message["body"]["type"] == "init":
        message = {"src": message["dest"], "dest": message["src"], "body": reply}
    print(json.dumps(message), flush=True)
"#;
    fs::write(dir.path().join("node.py"), node).unwrap();
    let output = run_eddy(
        &dir,
        "test 1 --swarm --seed 1 --rate 5 --bin /usr/bin/env -- python3 -S node.py",
        1,
    );
    for text in [
        "NOT SOLVED",
        "n0 sent itself the same message",
        "n0 → n0",
        "replay:",
        "report:",
    ] {
        assert!(output.contains(text), "{text}: {output}");
    }
}

#[test]
fn crash_after_the_history_is_not_solved_and_its_run_is_stored() {
    if !can_simulate() {
        return;
    }
    // The history has no write after its first seconds, so only the recovery check meets the crash.
    let crashing_node = GOSSIP_NODE.replace(
        "values.add(body[\"message\"])",
        "values.add(body[\"message\"]); due < started + 8 or sys.exit(1)",
    );
    let crashing_node = format!("import time; started = time.monotonic(){crashing_node}");
    let options =
        "--node-count 2 --rate 10 --time-limit 2 --bin /usr/bin/env -- python3 -S node.py 1";
    // With `-w`, the exit code is Maelstrom's.
    for (command, exit_code) in [("3b --swarm --seed 2", 1), ("-w broadcast --seeds 2", 0)] {
        let dir = create_test_directory();
        fs::write(dir.path().join("node.py"), &crashing_node).unwrap();
        run_eddy(&dir, &format!("test {command} {options}"), exit_code);
        let results = fs::read_to_string(dir.path().join("store/latest/results.json")).unwrap();
        assert!(results.contains("\"aborted-check\""), "{results}");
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
