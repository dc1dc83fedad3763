//! Fills a program's caches before its first run.
//!
//! `go run`, `uv run` and Python compile or install something when they first start. This work changes memory addresses
//! and takes virtual time, so the first run would differ from its replays.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use anyhow::Result;

use super::environment::{Sandbox, command_with_caching};
use crate::host::{Command, Interrupted, Interrupts};

/// How long to wait, in virtual time, for a program to read its input. This equals the timeout for a node's `init`
/// request.
const START_TIMEOUT: Duration = Duration::from_secs(10);

/// The maximum number of warm-up starts. If a start creates a file, the program is started again, because `uv run`
/// fills its cache in two steps. More starts would not help a program that creates a file every time.
const MAX_STARTS: usize = 3;

/// The programs that this process has already warmed up, with their arguments.
static WARMED_UP_PROGRAMS: Mutex<BTreeSet<(PathBuf, Vec<String>)>> = Mutex::new(BTreeSet::new());

/// Starts a program repeatedly until its caches are populated. Does nothing if the program has already been warmed up.
/// The program receives no messages, and its output is discarded. Program failures are ignored here, because the real
/// run will report them.
pub(super) fn warm_up(command: &Command, file_name: &str, interrupts: &Interrupts) -> Result<()> {
    // Hold the lock throughout, so that runs on other threads wait until the caches are populated.
    let mut warmed_up_programs = WARMED_UP_PROGRAMS
        .lock()
        .unwrap_or_else(PoisonError::into_inner);
    if !warmed_up_programs.insert((command.program.clone(), command.arguments.clone())) {
        return Ok(());
    }
    for _ in 0..MAX_STARTS {
        if !start_creates_files(command, file_name, interrupts)? {
            break;
        }
    }
    Ok(())
}

/// Runs a program until it reads its input. Returns whether the program created a file that persists after the run.
fn start_creates_files(
    command: &Command,
    file_name: &str,
    interrupts: &Interrupts,
) -> Result<bool> {
    let sandbox = Sandbox::new(None, &[file_name.to_owned()])?;
    let node_command = command_with_caching(command, file_name);
    let Ok(mut guest) = sandbox.supervisor.start(node_command, 0, Duration::ZERO) else {
        return Ok(false);
    };
    guest.write_stdin(b" ");
    while let Some(now) = guest.next_wake().filter(|now| *now < START_TIMEOUT) {
        if interrupts.arrived() {
            return Err(Interrupted.into());
        }
        if guest.run(now).is_err() || guest.has_read_stdin() {
            break;
        }
        guest.take_stdout();
        guest.take_stderr();
    }
    Ok(guest.has_created_real_files())
}
