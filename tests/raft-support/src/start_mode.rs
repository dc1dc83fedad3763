//! Tests how a program's options decide between founding a cluster and holding a roll call.

use std::io::{BufRead, BufReader, Write};
use std::process::{Command, Stdio};

use eddy_harness::tools::time_limit::TimeLimit;
use serde_json::json;

/// Asserts that a new node holds a roll call only if it has `--data-dir`, unless `--start` says otherwise.
pub fn assert_only_data_dir_needs_roll_call(program: &str) {
    for (variable, arguments, expected) in [
        ("EDDY_DATA_DIR", "", "founders"),
        ("EDDY_DATA_DIR", "--start infer", "roll_call"),
        ("TMPDIR", "--data-dir data", "roll_call"),
        ("TMPDIR", "--data-dir data --start found", "founders"),
    ] {
        let temp = tempfile::tempdir().expect("a temporary directory");
        let mut command = Command::new(program);
        command
            .args(arguments.split_whitespace())
            .current_dir(temp.path())
            .env_remove("EDDY_DATA_DIR")
            .env(variable, temp.path());
        let message = first_message_with_note(&mut command);
        assert!(
            message.contains(&format!(r#""admission":{{"{expected}":"#)),
            "with {variable} and {arguments:?}: {message}"
        );
    }
}

/// Starts the first of three nodes, and returns its first message that has an admission note.
fn first_message_with_note(command: &mut Command) -> String {
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .expect("the program starts");
    let _time_limit = TimeLimit::of(&child);
    let body =
        json!({"type": "init", "msg_id": 1, "node_id": "n0", "node_ids": ["n0", "n1", "n2"]});
    let init = json!({"src": "c0", "dest": "n0", "body": body});
    // Any request ends the node's wait for its cluster.
    let request = json!({"src": "c0", "dest": "n0", "body": {"type": "ping"}});
    writeln!(child.stdin.as_mut().expect("a pipe"), "{init}\n{request}")
        .expect("the node reads its input");
    let message = BufReader::new(child.stdout.as_mut().expect("a pipe"))
        .lines()
        .map_while(Result::ok)
        .find(|line| line.contains(r#""admission":"#));
    child.kill().expect("the node can be killed");
    child.wait().expect("the node exits");
    message.expect("the node sends a note")
}
