//! Tests the supervisor's optimizations for Go programs. The *supervisor* uses ptrace to run a program in virtual time.
//! The optimizations must reduce the number of ptrace stops, but must be invisible to the program.
//!
//! The *guest* (the supervised program) is `programs/input.go`. It prints `tick` at startup, and then echoes its input.
//! It can read the input in several ways, called *cases*. A command-line argument selects the case.
//!
//! The main optimization makes standard input non-blocking, so that the program waits in Go's network poller instead of
//! in a `read` call. That optimization does not apply if a shell starts the program.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;
use std::time::Duration;

use eddy_supervisor::Guest;

use crate::{can_trace, compile, is_installed, shell, start_guest};

const LINE_INTERVAL: Duration = Duration::from_millis(250);

/// The time limit for echoing a line. One optimization lets the Go runtime's monitor thread (`sysmon`) sleep for up to
/// a second longer. The limit is far below a second, so a test fails if a reply has to wait for that thread to wake up.
const REPLY_TIME_LIMIT: Duration = Duration::from_millis(150);

fn program() -> Option<&'static Path> {
    static PROGRAM: LazyLock<PathBuf> = LazyLock::new(|| compile(&["go", "build"], "input.go"));
    is_installed("go").then(|| PROGRAM.as_path())
}

/// Runs a guest up to the virtual time `end`, and returns its standard output.
fn run_until(guest: &mut Guest, end: Duration) -> String {
    while let Some(now) = guest.next_wake().filter(|now| *now <= end) {
        guest.run(now).unwrap();
    }
    assert_eq!(String::from_utf8(guest.take_stderr()).unwrap(), "");
    String::from_utf8(guest.take_stdout()).unwrap()
}

/// Asserts that a command echoes its input line by line, and returns the number of ptrace stops per line.
fn measure_stops_per_line(command: Command) -> f64 {
    const LINES: u32 = 40;
    let name = format!("{command:?}");
    let mut guest = start_guest(command, 1);
    assert_eq!(run_until(&mut guest, REPLY_TIME_LIMIT), "tick\n", "{name}");
    let stops_at_start = guest.stops();
    for number in 1..=LINES {
        let now = LINE_INTERVAL * number;
        let line = format!("line {number}\n");
        assert_eq!(run_until(&mut guest, now), "", "{name}");
        guest.write_stdin(line.as_bytes());
        guest.run(now).unwrap();
        assert_eq!(
            run_until(&mut guest, now + REPLY_TIME_LIMIT),
            line,
            "{name}"
        );
    }
    (guest.stops() - stops_at_start) as f64 / f64::from(LINES)
}

fn command_for_case(program: &Path, name: &str) -> Command {
    let mut command = Command::new(program);
    command.arg(name);
    command
}

#[test]
#[ignore = "needs Go and ptrace"]
fn waiting_in_the_poller_halves_the_number_of_ptrace_stops() {
    if !can_trace() {
        return;
    }
    let Some(program) = program() else { return };
    let stops_with_poller = measure_stops_per_line(command_for_case(program, "stdin"));
    let stops_without_poller = measure_stops_per_line(shell(&format!("exec {program:?} stdin")));
    // The limit of two stops per line does not hold on aarch64. There, Go 1.19 does not find the vDSO, so each clock
    // read is a system call that causes a stop.
    assert!(
        stops_with_poller < 2.0 || cfg!(target_arch = "aarch64"),
        "{stops_with_poller}"
    );
    assert!(
        stops_without_poller > 2.0 * stops_with_poller,
        "{stops_without_poller}, {stops_with_poller}"
    );
}

/// Each of these cases makes the guest bypass `os.Stdin`, change the blocking mode of standard input, or start another
/// program. `measure_stops_per_line` asserts that the guest still echoes its input.
#[test]
#[ignore = "needs Go and ptrace"]
fn non_blocking_stdin_is_invisible_to_the_guest() {
    if !can_trace() {
        return;
    }
    let Some(program) = program() else { return };
    for name in [
        "raw",
        "polling",
        "own-epoll",
        "new-file",
        "new-non-blocking-file",
        "blocking-later",
        "child",
        "child-while-reading",
        "exec",
    ] {
        measure_stops_per_line(command_for_case(program, name));
    }
}

/// One goroutine blocks its thread in the kernel for an hour. `measure_stops_per_line` asserts that the other
/// goroutines still echo each line in time.
#[test]
#[ignore = "needs Go and ptrace"]
fn blocked_thread_does_not_delay_goroutines() {
    if !can_trace() {
        return;
    }
    let Some(program) = program() else { return };
    measure_stops_per_line(command_for_case(program, "blocked-thread"));
}

#[test]
#[ignore = "needs Go and ptrace"]
fn busy_goroutine_does_not_delay_input() {
    if !can_trace() {
        return;
    }
    let Some(program) = program() else { return };
    let mut guest = start_guest(command_for_case(program, "busy"), 1);
    for number in 1..=10 {
        let now = Duration::from_millis(101) * number;
        run_until(&mut guest, now);
        guest.write_stdin(b"line\n");
        guest.run(now).unwrap();
        let output = run_until(&mut guest, now + Duration::from_millis(3));
        // The first line may be echoed late. When it arrives, the goroutine that reads the input is still waiting in
        // the network poller, and a busy Go runtime rarely checks the poller.
        assert!(number == 1 || output == "line\n", "{number}: {output:?}");
    }
}
