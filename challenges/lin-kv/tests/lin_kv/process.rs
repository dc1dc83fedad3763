//! Runs the `lin-kv` binary as a child process and talks to it over stdin and stdout, as a test harness does.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Command, Stdio};

use eddy_harness::tools::time_limit::TimeLimit;

/// Runs the binary as a one-node cluster, and sends it `init` followed by the given requests. Returns all replies.
/// Index 0 holds the reply to `init`.
///
/// Each request is a JSON object without its enclosing braces. If `data_dir` is given, the node stores its log there.
fn run(data_dir: Option<&Path>, requests: &[&str]) -> Vec<String> {
    let mut command = Command::new(env!("CARGO_BIN_EXE_lin-kv"));
    command.stdin(Stdio::piped()).stdout(Stdio::piped());
    command.stderr(Stdio::null()).env_remove("EDDY_DATA_DIR");
    // The first request must wait for the node to elect itself. That takes at least 200 ms, and longer on a busy
    // machine, so use a long timeout (60 s).
    command.args(["--request-timeout", "60000"]);
    if let Some(data_dir) = data_dir {
        command.env("EDDY_DATA_DIR", data_dir);
    }
    let mut node = command.spawn().expect("the binary starts");
    // This guard kills the process if it hangs.
    let _time_limit = TimeLimit::of(&node);
    let mut input = node.stdin.take().expect("its input is a pipe");
    let mut output = BufReader::new(node.stdout.take().expect("its output is a pipe")).lines();
    let init = r#""type":"init","node_id":"n1","node_ids":["n1"]"#;
    let mut replies = Vec::new();
    for (msg_id, body) in [init].iter().chain(requests).enumerate() {
        let body = format!(r#"{{"msg_id":{msg_id},{body}}}"#);
        writeln!(input, r#"{{"src":"c1","dest":"n1","body":{body}}}"#)
            .expect("the node reads its input");
        let reply = output.next().expect("the node answers");
        replies.push(reply.expect("the reply is UTF-8"));
    }
    drop(input);
    assert!(node.wait().expect("the node exits").success());
    replies
}

const WRITE_REQUEST: &str = r#""type":"write","key":1,"value":5"#;
const READ_REQUEST: &str = r#""type":"read","key":1"#;

/// Maelstrom can run several tests in a row (`--test-count 2`), and those tests must be independent. A new process must
/// therefore not see what the previous process wrote.
#[test]
fn process_without_data_dir_starts_with_an_empty_log() {
    assert!(run(None, &[WRITE_REQUEST])[1].contains("write_ok"));
    let read_reply = &run(None, &[READ_REQUEST])[1];
    // Error code 20 means that the key does not exist.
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
