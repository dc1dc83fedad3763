//! Tests `eddy test --crashes` on real programs, and which kills excuse lost transactions.

use std::fs;
use std::process::Command;

use tempfile::TempDir;
use test_support::contract;

use crate::comparing::{
    can_simulate, create_test_directory, eddy_command, run_eddy, run_eddy_json,
    write_python_program,
};

/// A node of txn-list-append without any replication. With the argument `disk`, it stores its lists before it replies.
/// With `notes`, each reply to a transaction is followed by a message to the node itself.
const LIST_NODE: &str = r#"
import json, os, sys
path, lists = os.environ["EDDY_DATA_DIR"] + "/lists", {}
if os.path.exists(path):
    lists = json.load(open(path))
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    if body["type"] == "note":
        continue
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "txn":
        for step in body["txn"]:
            if step[0] == "append":
                lists.setdefault(str(step[1]), []).append(step[2])
            else:
                step[2] = list(lists.get(str(step[1]), [])) or None
        reply["txn"] = body["txn"]
    if "disk" in sys.argv:
        with open(path + ".new", "w") as file:
            json.dump(lists, file)
        os.rename(path + ".new", path)
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
    if "notes" in sys.argv and body["type"] == "txn":
        print(json.dumps({"src": "n0", "dest": "n0", "body": {"type": "note"}}), flush=True)
"#;

const SEARCH: &str =
    "test txn-list-append --bin node --crashes 1 --node-count 1 --time-limit 6 --seeds 2";

fn directory_with_list_node() -> TempDir {
    let dir = create_test_directory();
    write_python_program(&dir, "node", LIST_NODE);
    dir
}

#[test]
#[ignore = "needs Python and ptrace"]
fn write_in_memory_is_lost_and_the_replay_shows_the_same_loss() {
    if !can_simulate() {
        return;
    }
    let dir = directory_with_list_node();
    let result = run_eddy_json(&dir, &format!("{SEARCH} --json"), 1);
    let cause = "but only n0 had received it when n0 crashed";
    assert!(
        result["reason"].as_str().unwrap().contains(cause),
        "{result:#}"
    );

    let replay = result["failure"]["replay"].as_str().unwrap();
    let output = run_eddy(&dir, replay.strip_prefix("eddy ").unwrap(), 1);
    let words: Vec<&str> = output.split_whitespace().collect();
    assert!(words.join(" ").contains(cause), "{output}");
}

#[test]
#[ignore = "needs Python and ptrace"]
fn write_on_disk_survives_although_one_node_holds_it() {
    if !can_simulate() {
        return;
    }
    let result = run_eddy_json(
        &directory_with_list_node(),
        &format!("{SEARCH} --json -- disk"),
        0,
    );
    assert!(result["aimed-crashes"].as_u64().unwrap() >= 2, "{result:#}");
}

#[test]
#[ignore = "needs Python and ptrace"]
fn last_line_of_a_killed_process_is_not_blamed_on_the_next_one() {
    if !can_simulate() {
        return;
    }
    let search = SEARCH.replace("--seeds 2", "--seeds 10");
    let command = format!("{search} --deny-warnings --json -- disk notes");
    let result = run_eddy_json(&directory_with_list_node(), &command, 0);
    assert!(
        result["aimed-crashes"].as_u64().unwrap() >= 10,
        "{result:#}"
    );
}

#[test]
#[ignore = "needs Python and ptrace"]
fn kill_excuses_lost_transactions_only_under_a_weak_model() {
    if !can_simulate() {
        return;
    }
    let dir = directory_with_list_node();
    fs::write(
        dir.path().join("kill.jsonl"),
        r#"{"at":1.9,"do":"kill","node":"n0"}"#,
    )
    .unwrap();
    for (model, is_lost) in [("strict-serializable", true), ("read-committed", false)] {
        let command = format!(
            "test --simulate -w txn-list-append --bin node --node-count 1 --rate 20 --time-limit 2 --seed 1 \
             --schedule kill.jsonl --consistency-models {model}"
        );
        let output = run_eddy(&dir, &command, i32::from(is_lost));
        assert_eq!(output.contains("lost value"), is_lost, "{output}");
    }
}

#[test]
fn impossible_search_is_refused() {
    let dir = create_test_directory();
    for (options, expected) in [
        ("5b --crashes 0", "positive integer"),
        (
            "5b --crashes 3 --node-count 2",
            "--crashes 3 is impossible with 2 nodes",
        ),
        ("5a --crashes 2", "--crashes 2 is impossible with 1 node"),
        (
            "-w kafka --crashes 3 --nodes a,b",
            "--crashes 3 is impossible with 2 nodes",
        ),
        (
            "1 --crashes 1",
            "needs a workload with writes, and echo has none",
        ),
        ("5b --crashes 1 --nemesis kill", "cannot be used with"),
        (
            "5b --crashes 1 --concurrency 2",
            "needs a client for each node",
        ),
    ] {
        let error = run_eddy(&dir, &format!("test {options} --bin /bin/sh"), 254);
        assert!(error.contains(expected), "{options}: {error}");
    }
}

#[test]
#[ignore = "needs Python and ptrace"]
fn each_mistake_in_a_log_is_found_and_a_correct_log_survives() {
    if !can_simulate() {
        return;
    }
    let dir = create_test_directory();
    write_python_program(&dir, "node", include_str!("store.py"));
    let search = "test lin-kv --bin node --crashes 1 --node-count 1";
    for mistake in ["cas", "early-reply", "torn", "compaction", "recovery"] {
        let output = run_eddy(&dir, &format!("{search} --seeds 60 -- {mistake}"), 1);
        assert!(output.contains("NOT SOLVED"), "{mistake}: {output}");
        let names_the_change = output.contains("crashed just before it could");
        assert!(names_the_change || mistake == "cas", "{mistake}: {output}");
        if mistake == "early-reply" {
            // The first such crash loses a write, so the later ones are innocent.
            assert_eq!(output.matches(" s, n0 crashed").count(), 1, "{output}");
        }
    }
    let output = run_eddy(&dir, &format!("{search} --seeds 6 -- none"), 0);
    assert!(output.contains("crashes interrupted a node"), "{output}");
}

#[test]
#[ignore = "needs Go and ptrace"]
fn node_with_a_goroutine_per_line_survives_restarts_whatever_its_init_waits_for() {
    if !can_simulate() {
        return;
    }
    let dir = create_test_directory();
    fs::write(dir.path().join("counter.go"), include_str!("counter.go")).unwrap();
    let build = Command::new("go")
        .args(["build", "counter.go"])
        .current_dir(&dir)
        .status();
    let Ok(status) = build else {
        return eddy_harness::tools::skip::skipped("go");
    };
    assert!(status.success());
    run_eddy(&dir, "test 4 --bin counter --crashes 1 --seeds 4", 0);

    let schedule = r#"{"at":1,"do":"kill","node":"n0"}
                      {"at":1,"do":"kill","node":"n1"}
                      {"at":1,"do":"restart","node":"n0"}
                      {"at":1,"do":"restart","node":"n1"}
                      {"at":1,"do":"request","node":"n1","body":{"type":"read"}}
                      {"at":7,"do":"kill","node":"n1"}
                      {"at":7,"do":"restart","node":"n1"}
                      {"at":7,"do":"pause","node":"n1"}
                      {"at":19,"do":"resume","node":"n1"}"#;
    fs::write(dir.path().join("restarts.jsonl"), schedule).unwrap();
    for awaited in ["service", "reply", "greeting", "heartbeat"] {
        let command = format!(
            "test --simulate -w g-counter --bin counter --node-count 2 --latency 20 --time-limit 20 --seed 1 \
             --schedule restarts.jsonl -- {awaited}"
        );
        run_eddy(&dir, &command, 0);
        let log = fs::read_to_string(dir.path().join("store/latest/messages.jsonl")).unwrap();
        assert_eq!(contract::check("g-counter", &log), Ok(()), "{awaited}");
    }
}

#[test]
fn options_that_a_search_overrides_are_reported() {
    let dir = create_test_directory();
    let stderr = |options: &str| {
        let output = eddy_command(&dir, &format!("test 4 --bin missing {options}")).output();
        String::from_utf8(output.unwrap().stderr).unwrap()
    };
    for (options, expected) in [
        ("--crashes 1 --latency 500", "lowered to at most 25 ms"),
        ("--crashes 1 --rate 500", "--rate 500 is not used"),
        ("--swarm --latency 0", "overrides --latency 0"),
        ("--swarm --latency-dist uniform", "overrides --latency-dist"),
    ] {
        assert!(stderr(options).contains(expected), "{options}");
    }
    assert!(!stderr("--crashes 1 --latency 25").contains("warning"));
}
