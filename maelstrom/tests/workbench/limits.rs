//! Tests how Eddy handles oversized inputs, full disks and control characters.
//!
//! `ProcessOutput::expect` asserts that Eddy exited with the given code, and that its output contains the given
//! strings. The exit code is 2 for an unknown verdict, 254 for bad arguments, and 255 for an aborted command. `NODE` in
//! a command line stands for the path of a node program.

use std::fs;
use std::process::Command;

use eddy_harness::tools::limits::*;

use crate::processes::{Eddy, ProcessOutput};

/// Shell commands that read the `init` message and reply to it.
pub(crate) const INIT_HANDLER: &str = r#"read -r line
echo '{"src":"n0","dest":"c0","body":{"type":"init_ok","in_reply_to":1}}'
"#;

/// Starts a shell, runs the commands in `setup`, and then runs Eddy with `arguments` in the same shell.
fn run_with_shell_setup(eddy: &Eddy, setup: &str, arguments: &str) -> ProcessOutput {
    let eddy_command = eddy.command(arguments);
    let output = Command::new("/bin/sh")
        .args(["-c", &format!("{setup}; exec \"$0\" \"$@\"")])
        .arg(eddy_command.get_program())
        .args(eddy_command.get_args())
        .current_dir(eddy.path("."))
        .output();
    ProcessOutput::from(output.unwrap())
}

/// Runs `eddy test` with a shell script as the node. The node replies to `init`, and then executes `script`. Eddy's
/// address space is limited to 2 GB.
fn run_script_node(eddy: &Eddy, script: &str) -> ProcessOutput {
    fs::write(eddy.path("node.sh"), format!("{INIT_HANDLER}{script}")).unwrap();
    let arguments = "test -q -w echo --node-count 1 --time-limit 1000 --bin /bin/sh -- node.sh";
    run_with_shell_setup(eddy, "ulimit -v 2000000", arguments)
}

#[test]
fn out_of_range_options_are_rejected() {
    let eddy = Eddy::new();
    for (options, limit) in [
        ("--node-count 1000000", NODES),
        ("--concurrency 1000000n", CLIENTS),
        ("--concurrency 100000n", CLIENTS),
        ("--time-limit 18446744073709551615", SECONDS_OR_RUNS),
        ("--latency 18446744073709551615", MILLISECONDS),
        ("-w kafka --key-count 10000000000", KEYS),
        ("-w txn-list-append --max-txn-length 10000000000", STEPS),
        ("-w orders --products 10000000000", PRODUCTS),
        ("-w orders --max-lines 10000000000", STEPS),
        ("-w jobs --capacities 1,10000000000", SLOTS),
        ("-w jobs --load 1e300", JOBS_PER_SECOND),
    ] {
        let arguments = format!("test -w echo --bin NODE {options}");
        run_with_shell_setup(&eddy, "ulimit -v 2000000", &arguments)
            .expect(254, &[&limit.to_string()]);
    }
    assert!(!eddy.path("store").exists());
}

#[test]
fn endless_line_aborts_the_run() {
    let run = run_script_node(&Eddy::new(), "exec cat /dev/zero");
    run.expect(255, &["n0 wrote a line longer than the limit of 32 MiB"]);
}

#[test]
fn flood_of_unread_messages_aborts_the_run_and_truncates_the_log() {
    let eddy = Eddy::new();
    let data = "x".repeat(1 << 20);
    let line = format!(r#"{{"src":"n0","dest":"n0","body":{{"type":"x","data":"{data}"}}}}"#);
    // The node sends this 1 MiB message to itself over and over, and never reads its input.
    fs::write(eddy.path("line"), line + "\n").unwrap();
    let run = run_script_node(&eddy, "while cat line; do :; done");
    run.expect(255, &["256 MiB of messages unread, n0 the most"]);
    let log = fs::metadata(eddy.path("store/latest/messages.jsonl")).unwrap();
    // Compare the sizes in whole MiB.
    assert_eq!(log.len() >> 20, RECORDED_MESSAGE_BYTES.get() >> 20);
    eddy.run("messages --limit 0").expect(0, &["is truncated"]);
}

#[test]
fn control_characters_in_node_output_are_escaped() {
    let eddy = Eddy::new();
    let run = run_script_node(&eddy, r"printf 'panic: \033[2J\n' >&2; exit 2");
    run.expect(255, &[r"Its last error: panic: \u001b[2J"]);
    for command in ["list", "analyze"] {
        let text = eddy.run(command).text;
        assert!(
            text.contains(r"\u001b[2J") && !text.contains('\u{1b}'),
            "{text}"
        );
    }
}

#[test]
#[cfg(target_os = "linux")]
fn full_disk_on_stdout_is_an_error() {
    let eddy = Eddy::new();
    for command in ["workloads", "--help", "man"] {
        run_with_shell_setup(&eddy, "exec >/dev/full", command)
            .expect(255, &["cannot write to standard output"]);
    }
}

#[test]
fn closed_pipe_on_stdout_is_not_an_error() {
    let eddy = Eddy::new();
    for command in ["workloads", "--help", "man"] {
        let (reader, writer) = std::io::pipe().unwrap();
        drop(reader);
        let output = ProcessOutput::from(eddy.command(command).stdout(writer).output().unwrap());
        assert_eq!((output.code, &*output.text), (Some(0), ""));
    }
}

#[test]
fn truncated_history_yields_an_unknown_verdict() {
    let eddy = Eddy::new();
    eddy.run(
        "test SIMULATE_IF_POSSIBLE -q -w echo --bin NODE --node-count 1 --time-limit 1 --rate 100",
    )
    .expect(0, &["VALID"]);
    let path = eddy.path("store/latest/history.edn");
    let text = fs::read(&path).unwrap();
    // Cut inside an entry, because the middle of the file may happen to be the end of a line.
    let cut = text[..text.len() / 2]
        .iter()
        .rposition(|&byte| byte == b':')
        .unwrap();
    fs::write(&path, &text[..cut]).unwrap();
    eddy.run("analyze")
        .expect(2, &["UNKNOWN", "the history is truncated"]);
    fs::write(eddy.path("store/latest/results.json"), "").unwrap();
    eddy.run("analyze")
        .expect(2, &["UNKNOWN", "the history is truncated"]);
}
