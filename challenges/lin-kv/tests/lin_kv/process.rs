//! Tests of the binary, started the way a test harness starts it.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Command, Stdio};

use eddy_bench::time_limit::TimeLimit;

/// Runs the binary as a single node, with `EDDY_DATA_DIR` set to `data_dir` or unset. Returns the replies to
/// `init` and to each request.
fn run(data_dir: Option<&Path>, bodies: &[&str]) -> Vec<String> {
    let mut command = Command::new(env!("CARGO_BIN_EXE_lin-kv"));
    command.stdin(Stdio::piped()).stdout(Stdio::piped());
    command.stderr(Stdio::null()).env_remove("EDDY_DATA_DIR");
    // Use a long timeout: a request first waits at least 200 ms for an election, and longer on a busy machine.
    command.args(["--request-timeout", "60000"]);
    if let Some(data_dir) = data_dir {
        command.env("EDDY_DATA_DIR", data_dir);
    }
    let mut node = command.spawn().expect("the binary starts");
    let _limit = TimeLimit::of(&node);
    let mut input = node.stdin.take().expect("its input is a pipe");
    let mut output = BufReader::new(node.stdout.take().expect("its output is a pipe")).lines();
    let init = r#""type":"init","node_id":"n1","node_ids":["n1"]"#;
    let mut replies = Vec::new();
    for (msg_id, body) in [init].iter().chain(bodies).enumerate() {
        let body = format!(r#"{{"msg_id":{msg_id},{body}}}"#);
        writeln!(input, r#"{{"src":"c1","dest":"n1","body":{body}}}"#).expect("the node reads");
        let reply = output.next().expect("the node answers");
        replies.push(reply.expect("in UTF-8"));
    }
    drop(input);
    assert!(node.wait().expect("the node ends").success());
    replies
}

const WRITE_REQUEST: &str = r#""type":"write","key":1,"value":5"#;
const READ_REQUEST: &str = r#""type":"read","key":1"#;

/// Tests that run one after another, as with Maelstrom's `--test-count 2`, must be independent. A new process must
/// therefore not find the previous process's write. Error code 20 means that the key does not exist.
#[test]
fn process_without_data_dir_starts_with_an_empty_log() {
    assert!(run(None, &[WRITE_REQUEST])[1].contains("write_ok"));
    let read_reply = &run(None, &[READ_REQUEST])[1];
    assert!(read_reply.contains(r#""code":20"#), "{read_reply}");
}

#[test]
fn restarted_process_recovers_its_log_from_data_dir() {
    let temp = tempfile::tempdir().expect("a temporary directory");
    let data_dir = temp.path().join("node-data/n1");
    assert!(run(Some(&data_dir), &[WRITE_REQUEST])[1].contains("write_ok"));
    let read_reply = &run(Some(&data_dir), &[READ_REQUEST])[1];
    assert!(read_reply.contains(r#""value":5"#), "{read_reply}");
}
