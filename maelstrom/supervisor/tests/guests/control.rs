//! Tests how the supervisor controls a *guest* (a supervised program). The tests cover input, clocks, termination and
//! errors.
//!
//! `case_command(name)` runs the C program `programs/calls.c`, and `name` selects what the program does. The second
//! argument of `start_guest` is the random seed. Each test is skipped if this system does not allow tracing with
//! ptrace.

use std::assert_matches;
use std::io::ErrorKind;
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use eddy_supervisor::{Error, Supervisor};

use crate::{can_trace, case_command, guest_output, run_until_idle, shell, start_guest};

#[test]
#[ignore = "needs ptrace"]
fn supervision_is_reported_as_available() {
    if !can_trace() {
        return;
    }
    eddy_supervisor::probe().unwrap();
}

#[test]
#[ignore = "needs ptrace"]
fn missing_program_is_a_spawn_error() {
    if !can_trace() {
        return;
    }
    let supervisor = Supervisor::new().unwrap();
    let result = supervisor.start(Command::new("/no/such/program"), 0, Duration::ZERO);
    assert!(matches!(result, Err(Error::Spawn(error)) if error.kind() == ErrorKind::NotFound));
}

#[test]
#[ignore = "needs ptrace"]
fn input_larger_than_pipe_capacity_is_delivered() {
    if !can_trace() {
        return;
    }
    let input = "a line of input\n".repeat(50_000);
    let mut guest = start_guest(Command::new("cat"), 0);
    guest.write_stdin(input.as_bytes());
    assert_eq!(guest.unread_stdin(), input.len());
    assert!(!guest.has_read_stdin());
    assert!(run_until_idle(&mut guest).unwrap() == input);
    assert_eq!(guest.unread_stdin(), 0);
    assert!(guest.has_read_stdin());
    assert_eq!(guest.exit_status(), None);
}

#[test]
#[ignore = "needs ptrace"]
fn negative_clock_offset_moves_the_wall_clock_back() {
    if !can_trace() {
        return;
    }
    let mut guest = start_guest(shell("date +%s; read line; date +%s"), 0);
    // The simulated wall clock always starts at Unix time 1,780,000,000.
    assert_eq!(run_until_idle(&mut guest).unwrap(), "1780000000\n");
    // The offset is in milliseconds.
    guest.set_clock_offset(-5000);
    guest.write_stdin(b"\n");
    assert_eq!(run_until_idle(&mut guest).unwrap(), "1779999995\n");
}

#[test]
#[ignore = "needs a C compiler and ptrace"]
fn multithreaded_crash_is_reported() {
    if !can_trace() {
        return;
    }
    // The program starts a second thread and then calls `abort`, which raises signal 6.
    let mut guest = start_guest(case_command("crash"), 0);
    run_until_idle(&mut guest).unwrap();
    assert_eq!(guest.exit_status().unwrap().signal(), Some(6));
}

#[test]
#[ignore = "needs a C compiler and ptrace"]
fn endless_output_does_not_stop_virtual_time() {
    if !can_trace() {
        return;
    }
    let mut guest = start_guest(case_command("flood"), 0);
    guest.run(Duration::ZERO).unwrap();
    // Once the guest has written more than 1 MiB, the supervisor suspends it until a later virtual time.
    assert!(guest.take_stdout().len() > 1 << 20);
    assert!(guest.next_wake().unwrap() > Duration::ZERO);
}

/// Runs `case_command(name)`, and limits uninterrupted computation to 250 ms instead of the default 4 s. The supervisor
/// scales its other CPU time limits by the same factor.
fn run_with_low_cpu_limits(name: &str) -> Result<String, Error> {
    let supervisor = Supervisor::with_max_computation(Duration::from_millis(250))?;
    run_until_idle(&mut supervisor.start(case_command(name), 0, Duration::ZERO)?)
}

#[test]
#[ignore = "needs a C compiler and ptrace"]
fn spinning_thread_is_an_error() {
    if !can_trace() {
        return;
    }
    for name in ["spin", "spin-beside-sleeper"] {
        let result = run_with_low_cpu_limits(name);
        assert_matches!(result, Err(Error::Spin { .. }));
    }
}

#[test]
#[ignore = "needs a C compiler and ptrace"]
fn thread_that_spins_until_another_wakes_is_not_blamed() {
    if !can_trace() {
        return;
    }
    let error = run_with_low_cpu_limits("spin-for-sleeper").unwrap_err();
    assert_eq!(
        error.to_string(),
        "it uses a busy wait for another thread, or a very long computation, which cannot be simulated"
    );
}

#[test]
#[ignore = "needs a C compiler and ptrace"]
fn exceeding_cpu_budget_is_an_error() {
    if !can_trace() {
        return;
    }
    // The program repeatedly computes and then sleeps for 1 µs. It thus uses a lot of CPU time while virtual time
    // barely advances.
    let result = run_with_low_cpu_limits("crawl");
    assert_matches!(result, Err(Error::Busy { .. }));
}

#[test]
#[ignore = "needs a C compiler and ptrace"]
fn error_message_includes_unsupported_syscall_name() {
    if !can_trace() {
        return;
    }
    let error = run_until_idle(&mut start_guest(case_command("unsupported"), 0)).unwrap_err();
    assert_eq!(
        error.to_string(),
        "it uses the system call msgget, which cannot be simulated"
    );
}

#[test]
#[ignore = "needs a C compiler and ptrace"]
fn refused_syscall_is_recorded() {
    if !can_trace() {
        return;
    }
    // The supervisor refuses `io_uring_setup` by making it fail with `ENOSYS`. The program then exits with status 3.
    let mut guest = start_guest(case_command("refused"), 0);
    run_until_idle(&mut guest).unwrap();
    assert_eq!(guest.exit_status().unwrap().code(), Some(3));
    assert_eq!(guest.refused_calls(), ["io_uring_setup"]);
}

/// A script that starts a process in a new session. That process prints its real (not simulated) process ID, and then
/// waits for input.
const DETACHED_PROCESS_SCRIPT: &str =
    "setsid sh -c 'read id rest < /proc/self/stat; echo $id; read line'; true";

fn is_running(pid: &str) -> bool {
    let stat = std::fs::read_to_string(Path::new("/proc").join(pid.trim()).join("stat"));
    // The states `Z` (zombie) and `X` (dead) mean that the process has exited.
    stat.is_ok_and(|stat| !stat.contains(") Z") && !stat.contains(") X"))
}

#[test]
#[ignore = "needs ptrace"]
fn dropping_a_guest_kills_its_descendants() {
    if !can_trace() {
        return;
    }
    let mut guest = start_guest(shell(DETACHED_PROCESS_SCRIPT), 0);
    let pid = run_until_idle(&mut guest).unwrap();
    assert!(is_running(&pid));
    drop(guest);
    assert!(!is_running(&pid));
}

#[test]
#[ignore = "needs ptrace"]
fn leaked_guest_is_killed_when_supervisor_thread_exits() {
    if !can_trace() {
        return;
    }
    let supervise = || {
        let mut guest = start_guest(shell(DETACHED_PROCESS_SCRIPT), 0);
        let pid = run_until_idle(&mut guest).unwrap();
        assert!(is_running(&pid));
        std::mem::forget(guest);
        pid
    };
    let pid = std::thread::spawn(supervise).join().unwrap();
    let has_ended = (0..3000).any(|_| {
        std::thread::sleep(Duration::from_millis(10));
        !is_running(&pid)
    });
    assert!(has_ended);
}

#[test]
#[ignore = "needs ptrace"]
fn concurrent_supervisors_produce_identical_output() {
    if !can_trace() {
        return;
    }
    let script = "for i in 1 2 3; do echo $$ $i | cat & done; wait; date +%N";
    let collect_outputs = || Vec::from_iter((0..5).map(|seed| guest_output(shell(script), seed)));
    let expected = collect_outputs();
    std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| assert_eq!(collect_outputs(), expected));
        }
    });
}
