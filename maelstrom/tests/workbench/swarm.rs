//! Tests `eddy test NAME --swarm` and the adversary nemesis on real node programs. A swarm is a search over many runs
//! with randomized settings and faults. The adversary chooses its faults by observing the cluster.
//!
//! Names such as `1` and `3c` refer to Fly.io's challenges. The last argument of `run_eddy` is the expected exit code.

use std::fs;

use serde_json::Value as Json;
use tempfile::TempDir;

use crate::comparing::{can_simulate, create_test_directory, run_eddy};

/// A node that answers only `init`.
const UNRESPONSIVE_NODE: &str = r#"
import json, sys
for line in sys.stdin:
    message = json.loads(line)
    if message["body"]["type"] == "init":
        body = {"type": "init_ok", "in_reply_to": message["body"]["msg_id"]}
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
"#;

/// A node that sends wrong echo replies. If its command line contains `stalls`, it also suspends Eddy (its parent
/// process) for half a second during `init`.
const WRONG_ECHO_NODE: &str = r#"
import json, os, signal, sys, time
for line in sys.stdin:
    message = json.loads(line)
    body = {"type": message["body"]["type"] + "_ok", "in_reply_to": message["body"]["msg_id"]}
    if body["type"] == "echo_ok":
        body["echo"] = "hello"
    elif "stalls" in sys.argv:
        os.kill(os.getppid(), signal.SIGSTOP)
        time.sleep(0.5)
        os.kill(os.getppid(), signal.SIGCONT)
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
"#;

/// Returns a test directory that contains `raft.py`, a deliberately buggy Raft node. The script's argument selects the
/// bug.
fn directory_with_raft_node() -> TempDir {
    let dir = create_test_directory();
    let flawed_nodes = concat!(env!("CARGO_MANIFEST_DIR"), "/../benchmarks/nodes/flawed");
    for file in ["raft.py", "extended_raft.py"] {
        fs::copy(format!("{flawed_nodes}/{file}"), dir.path().join(file)).unwrap();
    }
    dir
}

/// Asserts that a swarm finds a flaw of `extended_raft.py`, and that the same seed passes without the flaw.
fn assert_swarm_finds(flaw: &str, finding: &str) {
    if !can_simulate() {
        return;
    }
    let dir = directory_with_raft_node();
    let test = "test lin-kv --bin /usr/bin/env --swarm --require-failover --node-count 3";
    let node = format!("python3 -S extended_raft.py {flaw}");
    let output = run_eddy(&dir, &format!("{test} --seeds 100 --json -- {node}"), 1);
    let results: Json = output.parse().unwrap();
    assert!(
        results["reason"].as_str().unwrap().contains(finding),
        "{output}"
    );
    let seed = &results["failure"]["seed"];
    run_eddy(&dir, &format!("{test} --seed {seed} -- {node} fixed"), 0);
}

#[test]
fn swarm_finds_a_race_with_heartbeats() {
    assert_swarm_finds("heartbeat-race", "committed log entry");
}

#[test]
fn swarm_finds_an_old_acknowledgement_of_a_retried_read() {
    assert_swarm_finds("retried-read", "Invalid");
}

#[test]
fn swarm_finds_a_follower_that_a_snapshot_does_not_repair() {
    assert_swarm_finds("snapshot-tail", "cut off");
}

#[test]
fn swarm_finds_a_deadlock_of_pre_votes() {
    assert_swarm_finds("stale-pre-vote", "cut off");
}

#[test]
fn swarm_stops_at_a_failure_and_the_replay_shows_what_the_adversary_did() {
    if !can_simulate() {
        return;
    }
    let dir = directory_with_raft_node();
    let arguments = "test lin-kv --bin /usr/bin/env --swarm --seeds 30 --time-limit 6";
    let console_output = run_eddy(
        &dir,
        &format!("{arguments} -- python3 raft.py local-read"),
        1,
    );
    assert!(
        console_output.starts_with("lin-kv under the swarm: NOT SOLVED")
            && console_output.lines().count() <= 24,
        "{console_output}"
    );
    let replay = console_output
        .lines()
        .find_map(|line| line.strip_prefix("replay:  eddy "));
    let summary = run_eddy(&dir, replay.unwrap(), 1);
    let page = fs::read_to_string(dir.path().join("store/latest/index.html")).unwrap();
    for text in [summary, page] {
        assert!(text.contains("which was in charge"), "{text}");
    }
}

#[test]
fn swarm_is_suggested_on_success_and_its_faults_depend_on_the_challenge() {
    if !can_simulate() {
        return;
    }
    let dir = create_test_directory();
    let output = run_eddy(&dir, "test 1 --bin maelstrom-echo --seeds 1", 0);
    assert!(output.contains("eddy test 1 --swarm --bin"), "{output}");

    // `maelstrom-broadcast` never retries a message. It passes challenge 3b, but fails 3c, which adds partitions.
    let run_swarm = |challenge: &str, expected_exit_code| -> Json {
        let options = "--swarm --seeds 6 --node-count 3 --rate 20 --time-limit 4 --json";
        let command = format!("test {challenge} --bin maelstrom-broadcast {options}");
        serde_json::from_str(&run_eddy(&dir, &command, expected_exit_code)).unwrap()
    };
    let passing_result = run_swarm("3b", 0);
    assert_eq!(passing_result["runs"], 6);
    // The swarm divides its runs among search strategies, such as random faults or high load. `preempted` counts the
    // runs that used `--preempt`, which pauses a node's threads to expose races.
    assert_eq!(passing_result["strategies"][0]["faults"][0], "delay");
    assert_eq!(passing_result["strategies"][1]["preempted"], 2);
    assert_eq!(run_swarm("3c", 1)["failure"]["anomalies"][0], "lost");
}

#[test]
fn unresponsive_program_fails_the_swarm() {
    if !can_simulate() {
        return;
    }
    let dir = create_test_directory();
    fs::write(dir.path().join("mute.py"), UNRESPONSIVE_NODE).unwrap();
    let command = "test 5a --bin /usr/bin/env --swarm --seeds 2 --rate 20 -- python3 mute.py";
    let console_output = run_eddy(&dir, command, 1);
    assert!(
        console_output.contains("NOT SOLVED")
            && console_output.contains("Stuck: n0 ignored every send"),
        "{console_output}"
    );
}

/// Tests [`WRONG_ECHO_NODE`] with a swarm, and returns the JSON result. `--bench eddy` selects the real-time test
/// harness instead of the simulator. `argument` is passed to the node.
fn run_real_time_swarm(dir: &TempDir, argument: &str) -> Json {
    fs::write(dir.path().join("echo.py"), WRONG_ECHO_NODE).unwrap();
    let options = "--swarm --bench eddy --seeds 2 --rate 20 --json";
    let command = format!("test 1 --bin /usr/bin/env {options} -- python3 echo.py {argument}");
    serde_json::from_str(&run_eddy(dir, &command, 1)).unwrap()
}

#[test]
fn real_time_swarm_keeps_the_report_of_a_failed_run() {
    let dir = create_test_directory();
    let result = run_real_time_swarm(&dir, "");
    assert_eq!(result["bench"], "eddy");
    // A real-time swarm discards a failed run if Eddy stalled during that run. This swarm has two runs. On a busy
    // machine both may be discarded, which leaves no failure to check.
    if result["discarded"] != 2 {
        let failure = &result["failure"];
        let directory = dir.path().join(failure["directory"].as_str().unwrap());
        assert!(directory.join("index.html").is_file(), "{result}");
        let replay = failure["replay"].as_str().unwrap();
        assert!(
            replay.contains("--bench eddy") && !replay.contains("--preempt"),
            "{replay}"
        );
    }
}

#[test]
fn failed_run_is_discarded_if_eddy_stalled() {
    let dir = create_test_directory();
    let result = run_real_time_swarm(&dir, "stalls");
    assert_eq!(result["assessment"], "inconclusive", "{result}");
    assert_eq!(result["discarded"], 2);
    assert!(!dir.path().join("store").exists());
}

#[test]
fn unsupported_option_combinations_are_rejected() {
    let dir = create_test_directory();
    for (options, expected) in [
        ("3c --swarm --test-count 2", "--seeds sets the number"),
        ("3c --swarm --nemesis-interval 2", "each seed chooses"),
        ("3c --swarm --bench eddy --preempt", "runs in real time"),
        ("3c --swarm --bench eddy --shrink", "needs simulation"),
        (
            "3c --swarm --bench eddy --nemesis clock-skew",
            "simulations only",
        ),
        ("3c --swarm --nemesis storm", "there are partition"),
        ("all --swarm", "names several challenges"),
        ("-w echo --nemesis adversary --concurrency 2", "1n"),
        (
            "-w echo --nemesis adversary --nemesis-interval 2",
            "no effect on the adversary",
        ),
    ] {
        let error = run_eddy(&dir, &format!("test {options} --bin maelstrom-echo"), 254);
        assert!(error.contains(expected), "{options}: {error}");
    }
}
