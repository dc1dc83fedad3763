//! Tests the limits on a node's stdout and stderr, and the *exit report* that describes why a node exited.

use std::os::unix::process::ExitStatusExt;

use tempfile::TempDir;

use super::*;

const MIB: usize = 1 << 20;

fn new_outputs(node_count: usize) -> (TempDir, Outputs) {
    let directory = tempfile::tempdir().unwrap();
    let names: Vec<String> = (0..node_count).map(|node| format!("n{node}")).collect();
    let outputs = Outputs::create(&names, Some(directory.path())).unwrap();
    (directory, outputs)
}

/// Simulates a node that writes some messages to stdout, writes `log` to stderr, and exits with status 2. Returns the
/// part of the exit report that explains the exit.
fn exit_reason(outputs: &mut Outputs, log: &str) -> String {
    outputs.reset_node(0);
    outputs
        .push_stdout(0, "{}\n".repeat(40).as_bytes())
        .unwrap();
    outputs
        .push_stderr(0, log.as_bytes(), Duration::ZERO)
        .unwrap();
    outputs.end_stderr(0, Duration::ZERO);
    // A raw wait status stores the exit code in its second byte.
    let report = outputs.exit_report(0, ExitStatus::from_raw(2 << 8), None);
    let first_line = report.lines().next().unwrap();
    let reason = first_line.strip_prefix("Node n0 exited with status 2 before the test was over.");
    reason.expect(first_line).trim().to_owned()
}

#[test]
fn log_is_written_at_once_unless_it_is_buffered() {
    let (directory, mut outputs) = new_outputs(1);
    let log = || std::fs::read_to_string(directory.path().join("n0.log")).unwrap();
    outputs.push_stderr(0, b"a\n", Duration::ZERO).unwrap();
    outputs.buffers_logs = true;
    outputs.push_stderr(0, b"b\nc", Duration::ZERO).unwrap();
    assert_eq!(log(), "a\n");
    outputs.flush_logs();
    assert_eq!(log(), "a\nb\n");
    outputs.end_stderr(0, Duration::ZERO);
    assert_eq!(log(), "a\nb\nc\n");
}

#[test]
fn line_length_limit_is_inclusive() {
    let (_directory, mut outputs) = new_outputs(1);
    // `LINE_BYTES` is the maximum length of a line.
    let longest_line = vec![b'x'; LINE_BYTES.get() as usize];
    assert_eq!(outputs.push_stdout(0, &longest_line).unwrap(), [""; 0]);
    assert_eq!(
        outputs.push_stdout(0, b"\n").unwrap()[0].len(),
        longest_line.len()
    );
    outputs.push_stdout(0, &longest_line).unwrap();
    let error = outputs.push_stdout(0, b"x\n").unwrap_err().to_string();
    let expected = "Node n0 wrote a line longer than the limit of 32 MiB";
    assert!(error.starts_with(expected), "{error}");
}

#[test]
fn unfinished_lines_of_all_nodes_share_one_limit() {
    let (_directory, mut outputs) = new_outputs(2);
    outputs.push_stdout(1, b"{\"src\"").unwrap();
    // Simulate the unfinished lines of many other nodes. `BACKLOG_BYTES` is the shared limit. Leave room for 7 bytes:
    // the 6 bytes that `n1` has written, and the next byte from `n0`.
    outputs.unfinished_bytes += BACKLOG_BYTES.get() as usize - 7;
    outputs.push_stdout(0, b"{").unwrap();
    let error = outputs.push_stderr(0, b"x", Duration::ZERO).unwrap_err();
    let expected = "256 MiB without a line break, n1 the most";
    assert!(error.to_string().contains(expected), "{error}");
    outputs.reset_node(1);
    outputs.push_stdout(0, b"x").unwrap();
}

#[test]
fn endless_line_on_stderr_is_split() {
    let (_directory, mut outputs) = new_outputs(1);
    let chunk = vec![b'x'; MIB / 2 + 1];
    for _ in 0..4 {
        outputs.push_stderr(0, &chunk, Duration::ZERO).unwrap();
    }
    let recent_lines = outputs.recent_output(0).stderr;
    assert_eq!((recent_lines.len(), outputs.unfinished_bytes), (2, 0));
    assert!(
        recent_lines[0].len() < 1000,
        "only the start of a line is kept"
    );
}

#[test]
fn exit_report_begins_with_the_reason() {
    let (_directory, mut outputs) = new_outputs(1);
    let goroutines = "goroutine 7 [running]:\nmain.add()\n\t/node.go:12 +0x1d\n\n".repeat(50);
    let go_log = format!("ready\nfatal error: concurrent map writes\n\n{goroutines}");
    let traceback =
        |error| format!("Traceback (most recent call last):\n  File \"n.py\"\n{error}\n");
    let python_log = traceback("ValueError: handled") + &traceback("KeyError: 'body'");
    let ruby_log = "n.rb:3:in `add': undefined method (NoMethodError)\n\tfrom n.rb:9\n";
    for (log, expected) in [
        (
            &*go_log,
            "Its last error: fatal error: concurrent map writes",
        ),
        (
            &python_log,
            "Its last error: Traceback (most recent call last): KeyError: 'body'",
        ),
        (
            ruby_log,
            "Its last error: n.rb:3:in `add': undefined method (NoMethodError)",
        ),
        ("no such key\nstate {}\n\n", "It last logged: no such key"),
        ("ready\ngiving up", "It last logged: giving up"),
        ("", ""),
    ] {
        assert_eq!(exit_reason(&mut outputs, log), expected);
    }
}
