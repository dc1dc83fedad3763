//! Runs the `lin-kv` binary as a child process and talks to it over stdin and stdout, as a test harness does.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};
use test_support::durability::{LinKv, Process};

/// Starts the binary with `variable` set to `dir`.
fn start(variable: &str, dir: &Path, lin_kv: &LinKv) -> Process {
    let mut command = Command::new(env!("CARGO_BIN_EXE_lin-kv"));
    // The first request must wait for the node to elect itself. That takes at least 200 ms, and longer on a busy
    // machine, so use a long timeout (60 s).
    command
        .args(["--request-timeout", "60000"])
        .env(variable, dir);
    Process::start(command, lin_kv.clone()).expect("the node starts")
}

fn write(mut node: Process) {
    let reply = node.call(json!({"type": "write", "key": 1, "value": 5}));
    assert_eq!(reply.expect("the node answers")["type"], "write_ok");
}

fn read(node: &mut Process) -> Option<Value> {
    node.call(json!({"type": "read", "key": 1}))
}

/// Maelstrom can run several tests in a row (`--test-count 2`), and those tests must be independent.
#[test]
fn process_without_data_dir_recovers_only_the_log_of_its_own_test() {
    let temp = tempfile::tempdir().expect("a temporary directory");
    let start = |lin_kv: &LinKv| start("TMPDIR", temp.path(), lin_kv);
    let first_test = LinKv::default();
    write(start(&first_test));
    // Error code 20 means that the key does not exist.
    assert_eq!(read(&mut start(&LinKv::default())).unwrap()["code"], 20);
    assert_eq!(read(&mut start(&first_test)).unwrap()["value"], 5);
}

/// The node learns of the loss at its first restart, and must still know of it at the second.
#[test]
fn only_node_stops_if_its_temporary_directory_has_vanished() {
    let temp = tempfile::tempdir().expect("a temporary directory");
    let lin_kv = LinKv::default();
    write(start("TMPDIR", temp.path(), &lin_kv));
    fs::remove_dir_all(temp.path()).expect("it is writable");
    fs::create_dir(temp.path()).expect("it is writable");
    for _ in 0..2 {
        let mut node = start("TMPDIR", temp.path(), &lin_kv);
        assert_eq!(read(&mut node), None);
        let (code, log) = node.wait_for_exit();
        assert!(code == Some(1) && log.contains("has no data"), "{log}");
    }
}

#[test]
fn restarted_process_recovers_its_log_from_data_dir() {
    let temp = tempfile::tempdir().expect("a temporary directory");
    let data_dir = temp.path().join("node-data/n0");
    let lin_kv = LinKv::default();
    let start = || start("EDDY_DATA_DIR", &data_dir, &lin_kv);
    write(start());
    assert_eq!(read(&mut start()).unwrap()["value"], 5);
    assert_eq!(lin_kv.request_count(), 0);
}
