//! Tests that a run ends in the same way on each path through Eddy, and that Eddy's own failures are not the program's.

use std::fs;
use std::process::Command;

use eddy_harness::tools::skip::skipped;
use serde_json::Value as Json;
use tempfile::TempDir;

use crate::comparing::{can_simulate, eddy_command, run_eddy, run_eddy_json, write_python_program};

/// A node for unique-ids that sends its first reply twice. With the argument `exit`, its third ID repeats the second, and
/// it then exits. With `write`, it writes a megabyte to its data directory.
const NODE: &str = r#"
import json, os, sys
for count, message in enumerate(map(json.loads, sys.stdin)):
    body = message["body"]
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if count: reply["id"] = [message["dest"], min(count, 2) if "exit" in sys.argv else count]
    line = json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}) + "\n"
    print(line * (2 if count == 1 else 1), end="", flush=True)
    if count == 2 and "write" in sys.argv:
        with open(os.environ["EDDY_DATA_DIR"] + "/ids", "w") as file: file.write("x" * 2**20)
    if count == 4 and "exit" in sys.argv: sys.exit("no more IDs")
"#;

const OPTIONS: &str = "--node-count 1 --nemesis none --rate 20 --time-limit 2 --bin node";

fn directory() -> Option<TempDir> {
    let dir = can_simulate().then(|| tempfile::tempdir().unwrap())?;
    write_python_program(&dir, "node", NODE);
    Some(dir)
}

fn stored_results(dir: &TempDir) -> Json {
    serde_json::from_slice(&fs::read(dir.path().join("store/latest/results.json")).unwrap())
        .unwrap()
}

#[test]
#[ignore = "needs Python and ptrace"]
fn aborted_run_keeps_its_warning_and_its_anomaly() {
    let Some(dir) = directory() else { return };
    for (command, exit_code) in [
        ("test 2 --seeds 1", 1),
        ("test 2 --bench eddy", 1),
        ("test -w unique-ids --simulate", 255),
        ("test -w unique-ids", 255),
    ] {
        let arguments = format!("{command} {OPTIONS} -- exit");
        let ended = eddy_command(&dir, &arguments).output().unwrap();
        let output = String::from_utf8([ended.stdout, ended.stderr].concat()).unwrap();
        assert_eq!(ended.status.code(), Some(exit_code), "{output}");
        let words = Vec::from_iter(output.split_whitespace()).join(" ");
        for finding in [
            "no more IDs",
            "invalid too (duplicate-id)",
            "a second reply",
        ] {
            assert!(words.contains(finding), "{command}: {output}");
        }
        let stored = stored_results(&dir);
        assert_eq!(stored["result"], "failed");
        assert_eq!(stored["warnings"][0]["kind"], "duplicate-reply");
        assert!(!dir.path().join("store/latest/results.edn").exists());
        let analyzed = run_eddy_json(&dir, "analyze --json", 1);
        for key in ["result", "verdict", "observations", "warnings"] {
            assert_eq!(analyzed[key], stored[key], "{command}");
        }
    }
}

#[test]
#[ignore = "needs Python and ptrace"]
fn failed_run_of_a_real_time_swarm_is_stored_as_failed() {
    let Some(dir) = directory() else { return };
    let swarm = "test 2 --swarm --bench eddy --deny-warnings --seeds 1 --time-limit 1 --bin node";
    run_eddy(&dir, swarm, 1);
    assert_eq!(stored_results(&dir)["result"], "failed");
}

#[test]
#[ignore = "needs Python, ptrace and permission to unshare"]
fn full_disk_makes_a_run_inconclusive_only_if_the_nodes_use_it() {
    let Some(dir) = directory() else { return };
    fs::create_dir(dir.path().join("small")).unwrap();
    let with_small_disk = |script: &str| {
        let mount = "mount -t tmpfs -o size=256k tmpfs small && export TMPDIR=$PWD/small";
        Command::new("unshare")
            .args(["--mount", "sh", "-c", &format!("{mount} && {script}")])
            .arg(env!("CARGO_BIN_EXE_eddy"))
            .current_dir(dir.path())
            .output()
    };
    if !with_small_disk("true").is_ok_and(|output| output.status.success()) {
        return skipped("a small disk needs permission to unshare");
    }
    // The first run is stored, so only the second has its data directory in `TMPDIR`.
    let test = |argument: &str| {
        let script = format!(r#""$0" test 2 --seeds 2 --json {OPTIONS} -- {argument}"#);
        let output = with_small_disk(&script).unwrap();
        let json: Json = serde_json::from_slice(&output.stdout).unwrap();
        (output.status.code(), json["challenges"][0].clone())
    };
    let (exit_code, result) = test("write");
    assert_eq!(
        (exit_code, &result["status"]),
        (Some(255), &"inconclusive".into())
    );
    assert!(
        result["reason"].as_str().unwrap().contains("is full"),
        "{result}"
    );
    let (exit_code, result) = test("nothing");
    assert_eq!((exit_code, &result["status"]), (Some(0), &"solved".into()));
}
