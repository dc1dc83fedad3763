//! Fills a program's caches before its first run.
//!
//! `go run`, `uv run` and Python compile or install something when they first start. This work changes memory addresses
//! and takes virtual time, so the first run would differ from its replays.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use anyhow::Result;

use super::environment::{Machine, caching_command};
use crate::host::{Command, Interrupted, Interrupts};

/// The virtual time that a program has to read its input. It equals the timeout for `init`.
const START_TIMEOUT: Duration = Duration::from_secs(10);

/// The maximum number of warm-up starts. A start that creates a file is followed by another, because `uv run` fills its
/// cache in two steps. More starts would not help a program that creates a file every time.
const MAX_STARTS: usize = 3;

/// The programs that this process has started, with their arguments.
static STARTED: Mutex<BTreeSet<(PathBuf, Vec<String>)>> = Mutex::new(BTreeSet::new());

/// Starts a program until its caches are full, unless this process has done so before. The program receives no message,
/// and its output is discarded. If it fails, the run itself will fail too, and report why.
pub(super) fn warm_up(command: &Command, file_name: &str, interrupts: &Interrupts) -> Result<()> {
    // Hold the lock throughout, so that runs on other threads wait until the caches are full.
    let mut started = STARTED.lock().unwrap_or_else(PoisonError::into_inner);
    if !started.insert((command.program.clone(), command.arguments.clone())) {
        return Ok(());
    }
    for _ in 0..MAX_STARTS {
        if !start_creates_files(command, file_name, interrupts)? {
            break;
        }
    }
    Ok(())
}

/// Runs a program until it reads its input. Returns whether it created a file that outlasts the run.
fn start_creates_files(
    command: &Command,
    file_name: &str,
    interrupts: &Interrupts,
) -> Result<bool> {
    let machine = Machine::new(None, &[file_name.to_owned()])?;
    let node = caching_command(command, file_name);
    let Ok(mut guest) = machine.supervisor.start(node, 0, Duration::ZERO) else {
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
