//! Tests what Eddy says before a test has ended. Most tests here would run for hours, and none depends on timing.

use std::fs;

use rustix::process::Signal;

use crate::comparing::can_simulate;
use crate::processes::{Eddy, EddyProcess, wait_for, wait_for_output};
use crate::simulated::python_path;

/// An echo node. With the argument `reread`, it reads from seq-kv forever. With the path of a file, it gives wrong
/// answers, and creates that file after ten of them.
const NODE: &str = r#"
import json, sys
for count, message in enumerate(map(json.loads, sys.stdin)):
    def send(dest, **body):
        print(json.dumps({"src": message["dest"], "dest": dest, "body": body}), flush=True)
    body = message["body"]
    if body["type"] == "init":
        send(message["src"], type="init_ok", in_reply_to=body["msg_id"])
    elif sys.argv[1] != "reread":
        send(message["src"], type="echo_ok", in_reply_to=body["msg_id"], echo="wrong")
        if count == 10:
            open(sys.argv[1], "w").close()
    elif count == 1 or message["src"] == "seq-kv":
        send("seq-kv", type="read", key="sum", msg_id=count)
"#;

/// Starts a simulated test of [`NODE`], or returns `None` if this machine cannot run it.
fn start_python_node(eddy: &Eddy, test: &str, argument: &str) -> Option<EddyProcess> {
    let Some(python) = python_path() else {
        eddy_harness::tools::skip::skipped("python3");
        return None;
    };
    fs::write(eddy.path("node.py"), NODE).unwrap();
    let arguments = format!("test {test} --time-limit 80000 --bin {python} -- node.py {argument}");
    can_simulate().then(|| EddyProcess::start(eddy, &arguments))
}

#[test]
#[ignore = "needs Python and ptrace"]
fn failure_is_printed_once_before_the_other_seeds_finish() {
    if !can_simulate() {
        return;
    }
    let eddy = Eddy::new();
    let arguments = "test 3a --bin NODE --seeds 1..1000000 -- forget";
    let mut process = EddyProcess::start(&eddy, arguments);
    wait_for_output(&eddy, "3a is NOT SOLVED: seed ");
    process.send_signal(Signal::TERM);
    let output = process.wait();
    output.expect(255, &["3a broadcast: NOT SOLVED"]);
    assert_eq!(output.text.matches("is NOT SOLVED").count(), 1);
}

/// An echo node that answers the first request of seed 1 late, and that of seed 2 wrongly.
const SEED_DEPENDENT_NODE: &str = r#"
import json, sys, time
for count, message in enumerate(map(json.loads, sys.stdin)):
    request = message["body"]
    body = {"type": "echo_ok", "echo": request["echo"]} if count else {"type": "init_ok"}
    if count == 1 and request["echo"] == "Please echo 71":
        time.sleep(1)
    if count == 1 and request["echo"] == "Please echo 68":
        body["echo"] = "wrong"
    body["in_reply_to"] = request["msg_id"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
"#;

#[test]
#[ignore = "needs Python and ptrace"]
fn report_of_another_seed_than_the_announced_one_is_pointed_out() {
    let Some(python) = python_path() else {
        return eddy_harness::tools::skip::skipped("python3");
    };
    if !can_simulate() {
        return;
    }
    let eddy = Eddy::new();
    fs::write(eddy.path("node.py"), SEED_DEPENDENT_NODE).unwrap();
    let suite = format!(
        "[[suite]]\nname = 'mine'\nbin = '{python}'\nargs = 'node.py'\n\
         options = '-w echo --node-count 1 --time-limit 2'\nfly = {{ max = 100 }}"
    );
    fs::write(eddy.path("mine.toml"), suite).unwrap();
    let run = |seeds| eddy.run(&format!("suite --file mine.toml --jobs 1 --seeds {seeds}"));
    run("1..2").expect(
        1,
        &[
            "seed 1 failed. It missed a limit",
            "mine: seed 2 failed too",
            "--seed 2",
        ],
    );
    let output = run("2..3");
    output.expect(1, &["seed 2 failed.", "--seed 2"]);
    assert!(!output.text.contains("failed too"), "{}", output.text);
}

/// A counter whose `add_ok` lacks `in_reply_to`, so that it seems to ignore additions.
const UNMATCHED_COUNTER: &str = r#"
import json, sys
for message in map(json.loads, sys.stdin):
    request = message["body"]
    body = {"type": request["type"] + "_ok"}
    if request["type"] != "add":
        body["in_reply_to"] = request["msg_id"]
    if request["type"] == "read":
        body["value"] = 0
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
"#;

#[test]
#[ignore = "needs Python and ptrace"]
fn unmatched_reply_is_the_headline_and_nothing_follows_from_it() {
    let Some(python) = python_path() else {
        return eddy_harness::tools::skip::skipped("python3");
    };
    if !can_simulate() {
        return;
    }
    let eddy = Eddy::new();
    fs::write(eddy.path("node.py"), UNMATCHED_COUNTER).unwrap();
    let arguments = format!("test 4 --seed 2 --node-count 1 --bin {python} -- node.py");
    let output = eddy.run(&arguments);
    output.expect(
        1,
        &[
            "seed 2 failed. Protocol error: n0 wrote",
            "in_reply_to is missing",
        ],
    );
    for consequence in ["Stuck", "ignored", "No cause", "unanswered", "node.py:"] {
        assert!(!output.text.contains(consequence), "{}", output.text);
    }
}

#[test]
#[ignore = "needs Python and ptrace"]
fn interrupted_run_that_has_shown_a_bug_is_reported_as_failed() {
    // The first test stores its run, and the second keeps it in memory.
    for (test, code, texts) in [
        ("1 --seed 1", 255, ["1 echo: NOT SOLVED", "wrong"]),
        ("-w echo --seeds 1", 1, ["1 of 1 seed failed", "wrong"]),
    ] {
        let eddy = Eddy::new();
        let marker = eddy.path("answered");
        let Some(mut process) = start_python_node(&eddy, test, marker.to_str().unwrap()) else {
            return;
        };
        wait_for("ten answers", || marker.exists().then_some(()));
        process.send_signal(Signal::INT);
        let output = process.wait();
        output.expect(code, &texts);
        output.expect(code, &[", seed 1 (", " of 80000 s simulated)."]);
    }
}

#[test]
fn interrupted_run_without_answers_is_inconclusive() {
    let eddy = Eddy::new();
    let arguments = "test 1 --bench eddy --time-limit 80000 --bin NODE -- mute";
    let mut process = EddyProcess::start(&eddy, arguments);
    wait_for("a request", || {
        let history = fs::read(eddy.path("store/current/history.edn")).ok()?;
        (!history.is_empty()).then_some(())
    });
    process.send_signal(Signal::INT);
    let output = process.wait();
    output.expect(
        255,
        &[
            "Interrupted echo, seed 1 (",
            " of 80000 s).",
            "INCONCLUSIVE",
        ],
    );
    assert!(!output.text.contains("NOT SOLVED"), "{}", output.text);
}

#[test]
#[ignore = "takes ten seconds of CPU time"]
fn repeating_message_is_named_after_an_interrupt() {
    let eddy = Eddy::new();
    let Some(mut process) = start_python_node(&eddy, "1 --seed 1", "reread") else {
        return;
    };
    wait_for_output(&eddy, " of 80000 s simulated)");
    process.send_signal(Signal::INT);
    let output = process.wait();
    let line = output
        .text
        .lines()
        .find(|line| line.starts_with("Interrupted echo, seed 1"));
    assert!(
        line.is_some_and(|line| line.contains("n0 sent seq-kv") && line.contains("\"sum\"")),
        "{}",
        output.text
    );
}
