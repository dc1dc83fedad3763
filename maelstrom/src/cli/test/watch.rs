//! `eddy test --watch`.

use std::thread::sleep;
use std::time::Duration;

use anyhow::Result;
use eddy_bench::host::Interrupts;
use eddy_bench::stderr::say;

use crate::exit::EXIT_CRASH;
use crate::run::housekeeping::{OwnRuns, mention_large_store};
use crate::spec::{TestConfig, stamp};

/// The interval at which the files are looked at. A change counts once they stay the same for this long, so that a
/// program that is still being written does not run.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Runs a test, and again after each change of its program, until the user interrupts it. Returns the exit code of the
/// last test. The stored runs of each test that is not interrupted replace those of the previous one.
///
/// # Errors
///
/// The first test cannot run. Later errors are printed, because the next build may fix them.
pub(super) fn repeat(config: &TestConfig, test: impl Fn() -> Result<u8>) -> Result<u8> {
    let interrupts = Interrupts::watch()?;
    let program = config.program();
    let mut tested = stamp(config);
    let mut code = test()?;
    let mut own_runs = OwnRuns::default();
    while !interrupts.arrived() {
        own_runs.replace();
        mention_large_store();
        say(format_args!(
            "\nWatching {} for changes. Ctrl-C ends.",
            program.display()
        ));
        let mut seen = tested.clone();
        loop {
            sleep(POLL_INTERVAL);
            if interrupts.arrived() {
                return Ok(code);
            }
            let earlier = std::mem::replace(&mut seen, stamp(config));
            if seen == earlier && seen != tested && program.is_file() {
                break;
            }
        }
        tested = seen;
        say("\nThe program has changed.");
        code = test().unwrap_or_else(|error| {
            say(format_args!("eddy: {error:#}"));
            EXIT_CRASH
        });
    }
    Ok(code)
}
