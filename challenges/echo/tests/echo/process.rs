//! Runs the `echo` binary (a Maelstrom node) as a child process, and tests it through its stdin and stdout.

use std::io::{BufRead, BufReader, Read, Write};
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::Duration;

use eddy_harness::tools::time_limit::{self, TimeLimit};

const INIT: &str = r#"{"src":"c0","dest":"n1","body":{"type":"init","node_id":"n1","node_ids":["n1"],"msg_id":1}}"#;
const INIT_OK: &str = r#"{"src":"n1","dest":"c0","body":{"type":"init_ok","in_reply_to":1}}"#;

/// Starts the binary with piped stdio. The returned guard limits how long the process may run.
fn spawn_echo() -> (Child, TimeLimit) {
    let child = Command::new(env!("CARGO_BIN_EXE_echo"))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the binary starts");
    let limit = TimeLimit::of(&child);
    (child, limit)
}

fn request(id: usize, text: &str) -> String {
    format!(r#"{{"src":"c1","dest":"n1","body":{{"type":"echo","echo":"{text}","msg_id":{id}}}}}"#)
}

fn reply(id: usize, text: &str) -> String {
    format!(
        r#"{{"src":"n1","dest":"c1","body":{{"type":"echo_ok","echo":"{text}","in_reply_to":{id}}}}}"#
    )
}

/// Starts the binary, writes `input` to its stdin, and closes stdin. Returns the lines of its stdout.
fn run_with_input(input: String) -> Vec<String> {
    let (mut child, _limit) = spawn_echo();
    let mut stdin = child.stdin.take().unwrap();
    let writer = thread::spawn(move || stdin.write_all(input.as_bytes()));
    let output = child.wait_with_output().unwrap();
    writer.join().unwrap().unwrap();
    assert!(output.status.success(), "{}", output.status);
    String::from_utf8(output.stdout)
        .unwrap()
        .lines()
        .map(str::to_owned)
        .collect()
}

#[test]
fn request_is_answered_before_the_next_arrives() {
    let (mut child, _limit) = spawn_echo();
    let mut stdin = child.stdin.take().unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
    writeln!(stdin, "{INIT}").unwrap();
    assert_eq!(lines.next().unwrap().unwrap(), INIT_OK);
    for id in 0..100 {
        writeln!(stdin, "{}", request(id, "hello")).unwrap();
        assert_eq!(lines.next().unwrap().unwrap(), reply(id, "hello"));
    }
    drop(stdin);
    assert!(child.wait().unwrap().success());
    assert!(lines.next().is_none());
}

#[test]
fn burst_without_final_newline_is_answered_in_order() {
    let count = 20_000;
    let requests: Vec<String> = (0..count).map(|id| request(id, "hello")).collect();
    let lines = run_with_input(format!("{INIT}\n{}", requests.join("\n")));
    assert_eq!(lines.len(), count + 1);
    assert!(
        lines[1..]
            .iter()
            .enumerate()
            .all(|(id, line)| *line == reply(id, "hello"))
    );
}

#[test]
fn line_longer_than_the_pipe_buffer_is_answered() {
    let text = "x".repeat(10_000_000);
    let lines = run_with_input(format!(
        "{INIT}\n{}\n{}\n",
        request(1, &text),
        request(2, "short")
    ));
    assert!(lines[1..] == [reply(1, &text), reply(2, "short")]);
}

/// Each long line has 512 MiB, which is all the address space that the node may use. The second never ends.
#[test]
#[cfg(target_os = "linux")]
fn line_above_the_limit_is_logged_and_skipped_in_bounded_memory() {
    let script = r#"
        long_line() { head -c 536870912 /dev/zero; }
        { echo "$1"; long_line; echo "$2"; echo "$3"; long_line; } | (ulimit -v 524288; exec "$0" --strategy "$4")
    "#;
    for strategy in ["simple", "hardened"] {
        let mut command = Command::new("sh");
        command.args(["-c", script, env!("CARGO_BIN_EXE_echo"), INIT]);
        command.args([&request(1, "skipped"), &request(2, "served"), strategy]);
        let output = time_limit::output(&mut command).expect("the shell starts");
        assert!(output.status.success(), "{output:?}");
        let log = String::from_utf8(output.stderr).unwrap();
        assert_eq!(log.matches("limit of 67108864 bytes").count(), 2, "{log}");
        let replies = String::from_utf8(output.stdout).unwrap();
        assert_eq!(replies.lines().count(), 2, "{replies}");
        assert!(replies.contains("served"), "{replies}");
    }
}

/// A test harness may write all requests before it reads any replies. That must not cause a deadlock.
#[test]
fn unread_replies_do_not_block_input() {
    let count = 20_000;
    let (mut child, _limit) = spawn_echo();
    let mut stdin = child.stdin.take().unwrap();
    writeln!(stdin, "{INIT}").unwrap();
    for id in 0..count {
        writeln!(stdin, "{}", request(id, "longer than a pipe's buffer")).unwrap();
    }
    drop(stdin);
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
    assert_eq!(lines.next().unwrap().unwrap(), INIT_OK);
    for id in 0..count {
        assert_eq!(
            lines.next().unwrap().unwrap(),
            reply(id, "longer than a pipe's buffer")
        );
    }
    assert!(lines.next().is_none());
    assert!(child.wait().unwrap().success());
}

#[test]
fn exits_cleanly_without_input() {
    assert_eq!(run_with_input(String::new()), [""; 0]);
}

#[test]
fn exits_cleanly_on_broken_pipe() {
    let (mut child, _limit) = spawn_echo();
    let mut stdin = child.stdin.take().unwrap();
    drop(child.stdout.take());
    writeln!(stdin, "{INIT}").unwrap();
    // Another test may spawn a process at this moment. That process briefly inherits the read end of the node's stdout
    // pipe, and keeps the pipe open. The node's first write may therefore succeed, so keep sending requests until the
    // node exits.
    let status = loop {
        if let Some(status) = child.try_wait().unwrap() {
            break status;
        }
        let _ = writeln!(stdin, "{}", request(1, "hello"));
        thread::sleep(Duration::from_millis(1));
    };
    assert!(status.success(), "{status}");
}

#[test]
fn seed_is_logged_and_differs_between_processes() {
    let logged_seed = || {
        let (mut child, _limit) = spawn_echo();
        writeln!(child.stdin.take().unwrap(), "{INIT}").unwrap();
        let mut log = String::new();
        child
            .stderr
            .take()
            .unwrap()
            .read_to_string(&mut log)
            .unwrap();
        assert!(child.wait().unwrap().success());
        let seed = log
            .trim()
            .strip_prefix("node n1, seed ")
            .expect("the seed is the only line of the log");
        seed.parse::<u64>().expect("a seed is a number")
    };
    assert_ne!(logged_seed(), logged_seed());
}

/// `--strategy by-hand` selects the first implementation in the lesson (`README.md`).
#[test]
fn by_hand_strategy_answers_only_init_and_echo() {
    let lines = [
        INIT,
        &request(2, "hello"),
        r#"{"src":"c1","dest":"n1","body":{"type":"shout","msg_id":3}}"#,
    ];
    let mut child = Command::new(env!("CARGO_BIN_EXE_echo"))
        .args(["--strategy", "by-hand"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("the binary starts");
    let _limit = TimeLimit::of(&child);
    let mut stdin = child.stdin.take().unwrap();
    writeln!(stdin, "{}", lines.join("\n")).unwrap();
    drop(stdin);
    let output = child.wait_with_output().unwrap();
    assert!(output.status.success(), "{}", output.status);
    let parse_json = |line: &str| serde_json::from_str::<serde_json::Value>(line).unwrap();
    let output = String::from_utf8(output.stdout).unwrap();
    let replies: Vec<_> = output.lines().map(parse_json).collect();
    assert_eq!(
        replies,
        [parse_json(INIT_OK), parse_json(&reply(2, "hello"))]
    );
}

#[test]
fn misspelled_option_is_refused() {
    let mut command = Command::new(env!("CARGO_BIN_EXE_echo"));
    let output =
        time_limit::output(command.args(["--stratgy", "simple"])).expect("the binary starts");
    assert_eq!(output.status.code(), Some(2), "{output:?}");
    let error = String::from_utf8(output.stderr).unwrap();
    assert!(error.contains("'--strategy'"), "{error}");
}
