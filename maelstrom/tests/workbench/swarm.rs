//! `eddy test NAME --swarm`, and the adversary on real programs.

use std::fs;

use serde_json::Value as Json;
use tempfile::TempDir;

use crate::comparing::{can_simulate, eddy, test_directory};

/// A node that answers only `init`.
const MUTE: &str = r#"
import json, sys
for line in sys.stdin:
    message = json.loads(line)
    if message["body"]["type"] == "init":
        body = {"type": "init_ok", "in_reply_to": message["body"]["msg_id"]}
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
"#;

/// A node whose echo is wrong. With the argument `stalls`, it first stops the Eddy that started it for half a second.
const WRONG_ECHO: &str = r#"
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

/// Returns a directory with `raft.py`, whose argument selects a flaw.
fn with_raft() -> TempDir {
    let dir = test_directory();
    let raft = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../benchmarks/nodes/flawed/raft.py"
    );
    fs::copy(raft, dir.path().join("raft.py")).unwrap();
    dir
}

#[test]
fn failure_ends_the_search_and_its_replay_shows_the_moves() {
    if !can_simulate() {
        return;
    }
    let dir = with_raft();
    let search = "test lin-kv --bin /usr/bin/env --swarm --seeds 30 --time-limit 6";
    let screen = eddy(&dir, &format!("{search} -- python3 raft.py local-read"), 1);
    assert!(
        screen.starts_with("lin-kv under the swarm: NOT SOLVED") && screen.lines().count() <= 24,
        "{screen}"
    );
    let replay = screen
        .lines()
        .find_map(|line| line.strip_prefix("replay:  eddy "));
    let summary = eddy(&dir, replay.unwrap(), 1);
    let page = fs::read_to_string(dir.path().join("store/latest/index.html")).unwrap();
    for text in [summary, page] {
        assert!(text.contains("which was in charge"), "{text}");
    }
}

#[test]
fn solved_challenge_suggests_a_swarm_that_injects_only_required_faults() {
    if !can_simulate() {
        return;
    }
    let dir = test_directory();
    let solved = eddy(&dir, "test 1 --bin maelstrom-echo --seeds 1", 0);
    assert!(solved.contains("eddy test 1 --swarm --bin"), "{solved}");

    // This node never retries, which 3b allows and 3c does not.
    let search = |challenge: &str, code| -> Json {
        let options = "--swarm --seeds 6 --node-count 3 --rate 20 --time-limit 4 --json";
        let command = format!("test {challenge} --bin maelstrom-broadcast {options}");
        serde_json::from_str(&eddy(&dir, &command, code)).unwrap()
    };
    let survived = search("3b", 0);
    assert_eq!(survived["runs"], 6);
    assert_eq!(survived["strategies"][0]["faults"][0], "delay");
    assert_eq!(survived["strategies"][1]["preempted"], 2);
    assert_eq!(search("3c", 1)["failure"]["anomalies"][0], "lost");
}

#[test]
fn program_that_serves_no_request_fails_the_swarm() {
    if !can_simulate() {
        return;
    }
    let dir = test_directory();
    fs::write(dir.path().join("mute.py"), MUTE).unwrap();
    let command = "test 5a --bin /usr/bin/env --swarm --seeds 2 --rate 20 -- python3 mute.py";
    let screen = eddy(&dir, command, 1);
    assert!(
        screen.contains("NOT SOLVED")
            && screen.contains("Stuck: n0 ignored")
            && !screen.contains("--shrink"),
        "{screen}"
    );
}

/// Returns the result of a real-time swarm on [`WRONG_ECHO`].
fn wrong_echo_in_real_time(dir: &TempDir, argument: &str) -> Json {
    fs::write(dir.path().join("echo.py"), WRONG_ECHO).unwrap();
    let options = "--swarm --bench eddy --seeds 2 --rate 20 --json";
    let command = format!("test 1 --bin /usr/bin/env {options} -- python3 echo.py {argument}");
    serde_json::from_str(&eddy(dir, &command, 1)).unwrap()
}

#[test]
fn failure_in_real_time_keeps_its_report() {
    let dir = test_directory();
    let search = wrong_echo_in_real_time(&dir, "");
    assert_eq!(search["bench"], "eddy");
    // Skip the checks if both runs were discarded, which happens if the test machine itself stalls.
    if search["discarded"] != 2 {
        let failure = &search["failure"];
        let directory = dir.path().join(failure["directory"].as_str().unwrap());
        assert!(directory.join("index.html").is_file(), "{search}");
        let replay = failure["replay"].as_str().unwrap();
        assert!(
            replay.contains("--bench eddy") && !replay.contains("--preempt"),
            "{replay}"
        );
    }
}

#[test]
fn failure_during_a_stall_is_discarded() {
    let dir = test_directory();
    let search = wrong_echo_in_real_time(&dir, "stalls");
    assert_eq!(search["assessment"], "inconclusive", "{search}");
    assert_eq!(search["discarded"], 2);
    assert!(!dir.path().join("store").exists());
}

#[test]
fn options_that_cannot_be_honored_are_refused() {
    let dir = test_directory();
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
        let error = eddy(&dir, &format!("test {options} --bin maelstrom-echo"), 254);
        assert!(error.contains(expected), "{options}: {error}");
    }
}
