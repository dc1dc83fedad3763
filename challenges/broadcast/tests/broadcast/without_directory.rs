//! Tests where the real program keeps its data if nothing gives it a directory.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Command, Stdio};

use eddy_harness::tools::time_limit::TimeLimit;
use rustix::fs::{Mode, OFlags, open};
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};
use serde_json::{Value, json};
use test_support::durability::{LinKv, Process};

const PROGRAM: &str = env!("CARGO_BIN_EXE_broadcast");

/// Returns the side of a new terminal on which a user types, and the side from which a program reads.
fn open_terminal() -> (File, File) {
    let keyboard = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).unwrap();
    grantpt(&keyboard).unwrap();
    unlockpt(&keyboard).unwrap();
    let path = ptsname(&keyboard, Vec::new()).unwrap();
    let input = open(path, OFlags::RDONLY | OFlags::NOCTTY, Mode::empty()).unwrap();
    (keyboard.into(), input.into())
}

#[test]
fn terminal_is_answered_without_lin_kv_and_leaves_nothing() {
    let temp = tempfile::tempdir().unwrap();
    let (mut keyboard, input) = open_terminal();
    let mut child = Command::new(PROGRAM)
        .env("TMPDIR", temp.path())
        .env_remove("EDDY_DATA_DIR")
        .stdin(input)
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let _time_limit = TimeLimit::of(&child);
    let mut output = BufReader::new(child.stdout.take().unwrap()).lines();
    let bodies = [
        json!({"type": "init", "msg_id": 1, "node_id": "n0", "node_ids": ["n0"]}),
        json!({"type": "broadcast", "msg_id": 2, "message": 7}),
        json!({"type": "read", "msg_id": 3}),
    ]
    .map(|body| {
        writeln!(
            keyboard,
            "{}",
            json!({"src": "c1", "dest": "n0", "body": body})
        )
        .unwrap();
        let line = output.next().unwrap().unwrap();
        serde_json::from_str::<Value>(&line).unwrap()["body"].take()
    });
    child.kill().unwrap();
    child.wait().unwrap();
    let expected = [
        json!({"type": "init_ok", "in_reply_to": 1}),
        json!({"type": "broadcast_ok", "in_reply_to": 2}),
        json!({"type": "read_ok", "in_reply_to": 3, "messages": [7]}),
    ];
    assert_eq!(bodies, expected);
    assert_eq!(fs::read_dir(temp.path()).unwrap().count(), 0);
}

#[test]
fn empty_tmpdir_counts_as_unset() {
    let working_dir = tempfile::tempdir().unwrap();
    let mut command = Command::new(PROGRAM);
    command.env("TMPDIR", "").current_dir(&working_dir);
    let mut node = Process::start(command, LinKv::default()).unwrap();
    assert_eq!(
        node.call(json!({"type": "read"})).unwrap()["type"],
        "read_ok"
    );
    let (_, log) = node.wait_for_exit();
    let file = log
        .lines()
        .find_map(|line| line.strip_prefix("records found in ")?.strip_suffix(": 0"))
        .expect("the node logs its file");
    let dir = Path::new(file).parent().unwrap();
    assert_eq!(dir.parent(), Some(Path::new("/tmp")));
    fs::remove_dir_all(dir).unwrap();
}
