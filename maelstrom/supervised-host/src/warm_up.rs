//! Fills a program's caches before its first run.
//!
//! `go run`, `uv run` and Python compile or install code the first time they run a program. This extra work takes
//! virtual time and changes the program's memory layout. Without a warm-up, the first run would therefore differ from
//! its replays.
//!
//! The first start has the real date, so that a build tool sees exact timestamps and builds what it would build outside
//! Eddy. The later starts have the simulated date, like the runs.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use anyhow::Result;

use super::environment::{Sandbox, command_with_caching, replayable_command};
use eddy_harness::cluster::host::{Build, Cancellation};

/// How long a program may take to start, in virtual time. A program has started once it reads from stdin. This timeout
/// equals the timeout for a node's `init` request.
const START_TIMEOUT: Duration = Duration::from_secs(10);

/// The maximum number of times that a warm-up starts a program. One start is not always enough: `uv run` needs two to
/// fill its cache. The warm-up therefore repeats until the program creates no more files. Without a maximum, a program
/// that creates a file every time would be restarted forever.
const MAX_STARTS: usize = 3;

/// The command and the stamp of each build that this process has already warmed up.
static WARMED_UP_PROGRAMS: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

#[derive(Clone, Copy, PartialEq)]
enum Date {
    Real,
    Simulated,
}

/// Starts a program repeatedly until its caches are populated. Does nothing if the program has already been warmed up.
/// The program receives no messages, and its output is discarded. Program failures are ignored here, because the real
/// run will report them.
pub(super) fn warm_up(
    build: &Build,
    data_dir_name: &str,
    cancellation: &Cancellation,
) -> Result<()> {
    // Hold the lock throughout, so that runs on other threads wait until the caches are populated.
    let mut warmed_up_programs = WARMED_UP_PROGRAMS
        .lock()
        .unwrap_or_else(PoisonError::into_inner);
    let name = format!("{:?} {}", build.command, build.stamp);
    if warmed_up_programs.contains(&name) {
        return Ok(());
    }
    let mut date = Date::Real;
    for _ in 0..MAX_STARTS {
        if !start_once(build, data_dir_name, date, cancellation)? {
            break;
        }
        date = Date::Simulated;
    }
    warmed_up_programs.insert(name);
    Ok(())
}

/// Runs a program until it reads from stdin. Returns whether another start may add to its caches.
fn start_once(
    build: &Build,
    data_dir_name: &str,
    date: Date,
    cancellation: &Cancellation,
) -> Result<bool> {
    let sandbox = Sandbox::new(None, &[data_dir_name.to_owned()], cancellation)?;
    if date == Date::Real {
        sandbox.supervisor.use_real_date();
    }
    // The *guest* is the program as it runs under the supervisor, which controls its clock.
    let guest = build.clone().start(|command| {
        let node_command = match date {
            Date::Real => command_with_caching(command, data_dir_name),
            Date::Simulated => replayable_command(command, data_dir_name),
        };
        Ok(sandbox.supervisor.start(node_command, 0, Duration::ZERO)?)
    });
    let Ok(mut guest) = guest else {
        return Ok(false);
    };
    guest.write_stdin(b" ");
    while let Some(now) = guest.next_wake().filter(|now| *now < START_TIMEOUT) {
        cancellation.check()?;
        if guest.run(now).is_err() || guest.has_read_stdin() {
            break;
        }
        guest.take_stdout();
        guest.take_stderr();
    }
    // Go's cache has entries for the timestamps of the sources, which differ between the two dates.
    Ok(guest.has_created_real_files() || date == Date::Real && guest.has_read_stdin())
}
