//! Tests `eddy test NAME --swarm` and the adversary nemesis on real node programs. A swarm is a search over many runs
//! with randomized settings and faults. The adversary chooses its faults by observing the cluster.
//!
//! Names such as `1` and `3c` refer to Fly.io's challenges. The last argument of `run_eddy` is the expected exit code.

use std::fs;

use serde_json::Value as Json;
use tempfile::TempDir;

use crate::comparing::{
    can_simulate, create_test_directory, eddy_command, run_eddy, run_eddy_json,
    write_python_program,
};
use crate::limited::skipped;
use crate::recovery::stored_stall;
use crate::simulated::python_path;

/// A node that answers only `init`.
const UNRESPONSIVE_NODE: &str = r#"
import json, sys
for line in sys.stdin:
    message = json.loads(line)
    if message["body"]["type"] == "init":
        body = {"type": "init_ok", "in_reply_to": message["body"]["msg_id"]}
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
"#;

/// A node that sends wrong echo replies. If its command line contains `overloads`, it also suspends Eddy (its parent
/// process) for half a second during `init`.
const WRONG_ECHO_NODE: &str = r#"
import json, os, signal, sys, time
for line in sys.stdin:
    message = json.loads(line)
    body = {"type": message["body"]["type"] + "_ok", "in_reply_to": message["body"]["msg_id"]}
    if body["type"] == "echo_ok":
        body["echo"] = "hello"
    elif "overloads" in sys.argv:
        os.kill(os.getppid(), signal.SIGSTOP)
        time.sleep(0.5)
        os.kill(os.getppid(), signal.SIGCONT)
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
"#;

/// Starts the Raft node in the module `MODULE`, so that a seed gives the same run with any build of Python. Builds
/// differ in the random numbers that they get, and in how much virtual time their startup takes.
const RAFT_LAUNCHER: &str = r#"
import os, random, time, MODULE
random.seed(os.environ["EDDY_DATA_DIR"])
time.sleep(0.125 - time.monotonic() % 0.125)
MODULE.main()
"#;

/// Returns a test directory in which `node` runs a deliberately buggy Raft. `module` is `raft` or `extended_raft`. The
/// node's argument selects the bug.
fn directory_with_raft_node(module: &str) -> TempDir {
    let dir = create_test_directory();
    let flawed_nodes = concat!(env!("CARGO_MANIFEST_DIR"), "/../benchmarks/nodes/flawed");
    for file in ["raft.py", "extended_raft.py"] {
        fs::copy(format!("{flawed_nodes}/{file}"), dir.path().join(file)).unwrap();
    }
    write_python_program(&dir, "node", &RAFT_LAUNCHER.replace("MODULE", module));
    dir
}

/// A flaw of `extended_raft.py`, and the first seed with which the swarm finds it.
///
/// A search takes many runs, so the ordinary tests replay that seed. A change to the swarm or the adversary can make
/// the seed pass. Its test then falls back to the search, and becomes slow. To refresh the seeds, run this command, and
/// copy the seeds that it reports into the constants below:
///
/// ```sh
/// cargo test --workspace --test workbench -- --ignored swarm::search_finds_each_flaw
/// ```
struct KnownFailure {
    flaw: &'static str,
    seed: u64,
    /// Returns whether the result of a swarm shows this flaw.
    is_found: fn(&Json) -> bool,
}

const HEARTBEAT_RACE: KnownFailure = KnownFailure {
    flaw: "heartbeat-race",
    seed: 3,
    is_found: |result| {
        result["reason"]
            .as_str()
            .is_some_and(|reason| reason.contains("committed log entry"))
    },
};

const RETRIED_READ: KnownFailure = KnownFailure {
    flaw: "retried-read",
    seed: 3,
    is_found: |result| result["failure"]["anomalies"][0] == "not-linearizable",
};

const SNAPSHOT_TAIL: KnownFailure = KnownFailure {
    flaw: "snapshot-tail",
    seed: 8,
    is_found: is_stuck_in_an_outage,
};

const STALE_PRE_VOTE: KnownFailure = KnownFailure {
    flaw: "stale-pre-vote",
    seed: 6,
    is_found: is_stuck_in_an_outage,
};

fn is_stuck_in_an_outage(result: &Json) -> bool {
    let recovery = &result["recovery"];
    recovery["stuck"] == 1 && recovery["failovers"].as_u64() < recovery["outages"].as_u64()
}

impl KnownFailure {
    const SWARM: &str = "test lin-kv --bin node --swarm --require-failover --node-count 3 --json";

    /// Asserts that a swarm finds the flaw within 100 seeds, and returns the seed.
    fn search(&self, dir: &TempDir) -> u64 {
        let search = format!("{} --seeds 100 -- {}", Self::SWARM, self.flaw);
        let result = run_eddy_json(dir, &search, 1);
        assert!((self.is_found)(&result), "{result:#}");
        result["failure"]["seed"].as_u64().unwrap()
    }

    /// Returns whether the stored seed still shows the flaw.
    fn replays(&self, dir: &TempDir) -> bool {
        let replay = format!("{} --seed {} -- {}", Self::SWARM, self.seed, self.flaw);
        let output = eddy_command(dir, &replay).output().unwrap();
        let result = serde_json::from_slice(&output.stdout);
        output.status.code() == Some(1) && result.is_ok_and(|result| (self.is_found)(&result))
    }

    fn assert_passes_when_fixed(&self, dir: &TempDir, seed: u64) {
        let control = format!("{} --seed {seed} -- {} fixed", Self::SWARM, self.flaw);
        run_eddy(dir, &control, 0);
    }
}

/// Asserts that a swarm finds a flaw, and that the same seed passes without the flaw.
fn assert_swarm_finds(failure: &KnownFailure) {
    if !can_simulate() {
        return;
    }
    let dir = directory_with_raft_node("extended_raft");
    // A file named `store` keeps Eddy from replaying the failure up to six times for a report that nobody reads.
    fs::write(dir.path().join("store"), "").unwrap();
    let seed = if failure.replays(&dir) {
        failure.seed
    } else {
        failure.search(&dir)
    };
    failure.assert_passes_when_fixed(&dir, seed);
}

#[test]
#[ignore = "needs Python and ptrace"]
fn swarm_finds_a_race_with_heartbeats() {
    assert_swarm_finds(&HEARTBEAT_RACE);
}

#[test]
#[ignore = "needs Python and ptrace"]
fn swarm_finds_an_old_acknowledgement_of_a_retried_read() {
    assert_swarm_finds(&RETRIED_READ);
}

#[test]
#[ignore = "needs Python and ptrace"]
fn swarm_finds_a_follower_that_a_snapshot_does_not_repair() {
    assert_swarm_finds(&SNAPSHOT_TAIL);
}

#[test]
#[ignore = "needs Python and ptrace"]
fn swarm_finds_a_deadlock_of_pre_votes() {
    assert_swarm_finds(&STALE_PRE_VOTE);
}

#[test]
#[ignore = "searches up to 100 seeds for each flaw"]
fn search_finds_each_flaw_at_its_stored_seed_on_demand() {
    if !can_simulate() {
        return;
    }
    let mut changes = Vec::new();
    for failure in [HEARTBEAT_RACE, RETRIED_READ, SNAPSHOT_TAIL, STALE_PRE_VOTE] {
        let dir = directory_with_raft_node("extended_raft");
        let seed = failure.search(&dir);
        failure.assert_passes_when_fixed(&dir, seed);
        if seed != failure.seed {
            changes.push(format!("{} to {seed}", failure.flaw));
        }
    }
    assert!(
        changes.is_empty(),
        "the swarm finds every flaw, but with other seeds. In {}, set the seed of {}",
        file!(),
        changes.join(", ")
    );
}

#[test]
#[ignore = "needs Python and ptrace"]
fn swarm_stops_at_a_failure_and_the_replay_shows_what_the_adversary_did() {
    if !can_simulate() {
        return;
    }
    let dir = directory_with_raft_node("raft");
    let arguments =
        "test lin-kv --bin node --swarm --seeds 30 --node-count 3 --time-limit 6 -- local-read";
    let console_output = run_eddy(&dir, arguments, 1);
    assert!(
        console_output.starts_with("lin-kv under the swarm: NOT SOLVED")
            && console_output
                .lines()
                .filter(|line| !line.ends_with(" more"))
                .count()
                <= 32,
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
#[ignore = "needs Python and ptrace"]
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
        run_eddy_json(&dir, &command, expected_exit_code)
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
#[ignore = "needs Python and ptrace"]
fn unresponsive_program_fails_the_swarm() {
    if !can_simulate() {
        return;
    }
    let dir = create_test_directory();
    write_python_program(&dir, "mute", UNRESPONSIVE_NODE);
    let command = "test 5a --bin mute --swarm --seeds 2 --rate 20 --json";
    let result = run_eddy_json(&dir, command, 1);
    assert_eq!(result["assessment"], "not solved", "{result}");
    assert_eq!(result["recovery"]["stuck"], 1, "{result}");
    let stall = stored_stall(&dir);
    assert_eq!(stall["symptom"], "failed-requests", "{stall}");
    assert_eq!(stall["nodes"][0], "n0", "{stall}");
    assert!(
        stall["claim"]
            .as_str()
            .unwrap()
            .contains("ignored every send"),
        "{stall}"
    );
}

/// Tests [`WRONG_ECHO_NODE`] with a swarm, and returns the JSON result. `--bench eddy` selects the real-time test
/// harness instead of the simulator. `argument` is passed to the node.
fn run_real_time_swarm(dir: &TempDir, argument: &str) -> Json {
    write_python_program(dir, "echo", WRONG_ECHO_NODE);
    let options = "--swarm --bench eddy --seeds 2 --rate 20 --json";
    let command = format!("test 1 --bin ./echo {options} -- {argument}");
    run_eddy_json(dir, &command, 1)
}

#[test]
#[ignore = "needs Python"]
fn real_time_swarm_keeps_the_report_of_a_failed_run() {
    if python_path().is_none() {
        return skipped("python3");
    }
    let dir = create_test_directory();
    let result = run_real_time_swarm(&dir, "");
    assert_eq!(result["bench"], "eddy");
    // A real-time swarm discards a failed run if the machine was overloaded during that run. This swarm has two runs. On a busy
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
#[ignore = "needs Python"]
fn failed_run_is_discarded_if_the_machine_was_overloaded() {
    if python_path().is_none() {
        return skipped("python3");
    }
    let dir = create_test_directory();
    let result = run_real_time_swarm(&dir, "overloads");
    assert_eq!(result["assessment"], "inconclusive", "{result}");
    assert_eq!(result["discarded"], 2);
    assert!(!dir.path().join("store").exists());
}

#[test]
#[ignore = "needs ptrace to simulate a swarm"]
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
