//! A limit on the time that a test waits for a process.
//!
//! A node that waits for input that never comes would otherwise hold up all tests for ever.

use std::io;
use std::process::{Child, Command, Output, Stdio};
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread;
use std::time::Duration;

use crate::stderr::say;

/// The time after which a process is killed: far more than any test needs on a busy machine.
const LIMIT: Duration = Duration::from_secs(120);

/// Kills a process that still runs after two minutes, which ends every wait for it. Dropping this value
/// lifts the limit.
#[derive(Debug)]
pub struct TimeLimit {
    /// Lifts the limit when it is dropped.
    _lift: Sender<()>,
}

impl TimeLimit {
    /// Limits the time of a process that was just started.
    pub fn of(child: &Child) -> TimeLimit {
        let (lift, lifted) = channel();
        let pid = child.id().to_string();
        thread::spawn(move || {
            if lifted.recv_timeout(LIMIT) == Err(RecvTimeoutError::Timeout) {
                say(format_args!(
                    "process {pid} has not ended after {LIMIT:?} and is killed"
                ));
                // It may have ended in this very moment.
                let _ = Command::new("kill").args(["-KILL", &pid]).status();
            }
        });
        TimeLimit { _lift: lift }
    }
}

/// Does what [`Command::output`] does, with a limit.
///
/// # Errors
///
/// The program cannot be started.
pub fn output(command: &mut Command) -> io::Result<Output> {
    command.stdin(Stdio::null());
    let child = command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let child = child.spawn()?;
    let _limit = TimeLimit::of(&child);
    child.wait_with_output()
}
