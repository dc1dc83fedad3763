//! Fills a program's caches before its first run.
//!
//! `go run`, `uv run` and Python compile or install code the first time they run a program. This extra work takes
//! virtual time and changes the program's memory layout. Without a warm-up, the first run would therefore differ from
//! its replays.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use anyhow::Result;

use super::environment::{Sandbox, command_with_caching};
use eddy_harness::host::{Command, Interrupted, Interrupts};

/// How long a program may take to start, in virtual time. A program has started once it reads from stdin. This timeout
/// equals the timeout for a node's `init` request.
const START_TIMEOUT: Duration = Duration::from_secs(10);

/// The maximum number of times that a warm-up starts a program. One start is not always enough: `uv run` needs two to
/// fill its cache. The warm-up therefore repeats until the program creates no more files. Without a maximum, a program
/// that creates a file every time would be restarted forever.
const MAX_STARTS: usize = 3;

/// The path and arguments of each program that this process has already warmed up.
static WARMED_UP_PROGRAMS: Mutex<BTreeSet<(PathBuf, Vec<String>)>> = Mutex::new(BTreeSet::new());

/// Starts a program repeatedly until its caches are populated. Does nothing if the program has already been warmed up.
/// The program receives no messages, and its output is discarded. Program failures are ignored here, because the real
/// run will report them.
pub(super) fn warm_up(
    command: &Command,
    data_dir_name: &str,
    interrupts: &Interrupts,
) -> Result<()> {
    // Hold the lock throughout, so that runs on other threads wait until the caches are populated.
    let mut warmed_up_programs = WARMED_UP_PROGRAMS
        .lock()
        .unwrap_or_else(PoisonError::into_inner);
    if !warmed_up_programs.insert((command.program.clone(), command.arguments.clone())) {
        return Ok(());
    }
    for _ in 0..MAX_STARTS {
        if !run_once_and_detect_new_files(command, data_dir_name, interrupts)? {
            break;
        }
    }
    Ok(())
}

/// Runs a program until it reads from stdin. Returns whether the program created a file that persists after the run.
fn run_once_and_detect_new_files(
    command: &Command,
    data_dir_name: &str,
    interrupts: &Interrupts,
) -> Result<bool> {
    let sandbox = Sandbox::new(None, &[data_dir_name.to_owned()])?;
    let node_command = command_with_caching(command, data_dir_name);
    // The *guest* is the program as it runs under the supervisor, which controls its clock.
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
