//! Tests of the limits on a node's output, and of the report about its exit.

use std::os::unix::process::ExitStatusExt;

use tempfile::TempDir;

use super::*;

const MIB: usize = 1 << 20;

fn outputs(nodes: usize) -> (TempDir, Outputs) {
    let directory = tempfile::tempdir().unwrap();
    let names: Vec<String> = (0..nodes).map(|node| format!("n{node}")).collect();
    let outputs = Outputs::create(&names, Some(directory.path())).unwrap();
    (directory, outputs)
}

/// Returns the first line of the report about a node that wrote `log` and then exited with status 2.
fn reason(outputs: &mut Outputs, log: &str) -> String {
    outputs.begin(0);
    outputs.stdout(0, "{}\n".repeat(40).as_bytes()).unwrap();
    outputs.stderr(0, log.as_bytes(), Duration::ZERO).unwrap();
    outputs.end_stderr(0, Duration::ZERO);
    let report = outputs.exit_report(0, ExitStatus::from_raw(2 << 8), None);
    let first = report.lines().next().unwrap();
    let reason = first.strip_prefix("Node n0 exited with status 2 before the test was over.");
    reason.expect(first).trim().to_owned()
}

#[test]
fn line_of_the_maximum_length_is_read_and_a_longer_one_is_an_error() {
    let (_directory, mut outputs) = outputs(1);
    let longest = vec![b'x'; LINE_BYTES.get() as usize];
    assert_eq!(outputs.stdout(0, &longest).unwrap(), [""; 0]);
    assert_eq!(outputs.stdout(0, b"\n").unwrap()[0].len(), longest.len());
    outputs.stdout(0, &longest).unwrap();
    let error = outputs.stdout(0, b"x\n").unwrap_err().to_string();
    let expected = "Node n0 wrote a line longer than the limit of 32 MiB";
    assert!(error.starts_with(expected), "{error}");
}

#[test]
fn unfinished_lines_of_all_nodes_share_one_limit() {
    let (_directory, mut outputs) = outputs(2);
    outputs.stdout(1, b"{\"src\"").unwrap();
    // Simulate the unfinished lines of many other nodes.
    outputs.unfinished_bytes += BACKLOG_BYTES.get() as usize - 7;
    outputs.stdout(0, b"{").unwrap();
    let error = outputs.stderr(0, b"x", Duration::ZERO).unwrap_err();
    let expected = "256 MiB without a line break, n1 the most";
    assert!(error.to_string().contains(expected), "{error}");
    outputs.begin(1);
    outputs.stdout(0, b"x").unwrap();
}

#[test]
fn endless_line_on_stderr_is_split() {
    let (_directory, mut outputs) = outputs(1);
    let piece = vec![b'x'; MIB / 2 + 1];
    for _ in 0..4 {
        outputs.stderr(0, &piece, Duration::ZERO).unwrap();
    }
    let recent = outputs.recent(0).stderr;
    assert_eq!((recent.len(), outputs.unfinished_bytes), (2, 0));
    assert!(recent[0].len() < 1000, "only the start of a line is kept");
}

#[test]
fn exit_report_begins_with_the_reason() {
    let (_directory, mut outputs) = outputs(1);
    let goroutines = "goroutine 7 [running]:\nmain.add()\n\t/node.go:12 +0x1d\n\n".repeat(50);
    let go = format!("ready\nfatal error: concurrent map writes\n\n{goroutines}");
    let traceback =
        |error| format!("Traceback (most recent call last):\n  File \"n.py\"\n{error}\n");
    let python = traceback("ValueError: handled") + &traceback("KeyError: 'body'");
    let ruby = "n.rb:3:in `add': undefined method (NoMethodError)\n\tfrom n.rb:9\n";
    for (log, expected) in [
        (&*go, "Its last error: fatal error: concurrent map writes"),
        (
            &python,
            "Its last error: Traceback (most recent call last): KeyError: 'body'",
        ),
        (
            ruby,
            "It last logged: n.rb:3:in `add': undefined method (NoMethodError)",
        ),
        ("no such key\nstate {}\n\n", "It last logged: no such key"),
        ("ready\ngiving up", "It last logged: giving up"),
        ("", ""),
    ] {
        assert_eq!(reason(&mut outputs, log), expected);
    }
}
