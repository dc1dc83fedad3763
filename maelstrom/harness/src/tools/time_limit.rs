//! Limits how long a test waits for a child process.
//!
//! Without a limit, a process that hangs while waiting for input would block the test suite forever.

use std::io;
use std::process::{Child, Command, Output, Stdio};
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread;
use std::time::Duration;

use crate::tools::stderr::eprint_line;

/// How long a process may run before it is killed. This is far longer than any test takes, even on a busy machine.
const LIMIT: Duration = Duration::from_mins(2);

/// A guard that kills a process after two minutes. Dropping the guard cancels the limit.
#[derive(Debug)]
pub struct TimeLimit {
    /// Dropping this sender cancels the time limit.
    _cancel_sender: Sender<()>,
}

impl TimeLimit {
    /// Starts the time limit for a process that was just spawned.
    pub fn of(child: &Child) -> TimeLimit {
        let (cancel_sender, cancel_receiver) = channel();
        let pid = child.id().to_string();
        thread::spawn(move || {
            if cancel_receiver.recv_timeout(LIMIT) == Err(RecvTimeoutError::Timeout) {
                eprint_line(format_args!(
                    "process {pid} is still running after {LIMIT:?}; killing it"
                ));
                // Ignore errors, because the process may have exited in the meantime.
                // A minimal system has no `kill` program, but every shell has the command.
                let _ = Command::new("sh")
                    .args(["-c", "kill -KILL $0", &pid])
                    .status();
            }
        });
        TimeLimit {
            _cancel_sender: cancel_sender,
        }
    }
}

/// Runs a command like [`Command::output`], but with a time limit.
///
/// # Errors
///
/// Returns an error if the program cannot be started.
pub fn output(command: &mut Command) -> io::Result<Output> {
    command.stdin(Stdio::null());
    let command = command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let child = command.spawn()?;
    let _limit = TimeLimit::of(&child);
    child.wait_with_output()
}
