//! Implements `eddy test --watch`, which reruns a test whenever the node's program changes.

use std::thread::sleep;
use std::time::Duration;

use anyhow::Result;
use eddy_harness::host::Interrupts;
use eddy_harness::stderr::eprint_line;

use crate::exit::EXIT_CRASH;
use crate::run::housekeeping::{PreviousRuns, warn_if_store_is_large};
use crate::spec::{TestConfig, program_and_argument_stamps};

/// How often the watched files are polled. A change counts only after the files have been stable for this long, so that
/// a partially written program does not run.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Runs a test, and reruns it whenever the node's program changes, until the user interrupts this process. Returns the
/// exit code of the last test. Once a rerun has stored its output, the previous test's output is deleted.
///
/// # Errors
///
/// Returns an error if the first test cannot run. Later errors are only printed, because the next build may fix them.
pub(super) fn run_on_every_change(
    config: &TestConfig,
    run_test: impl Fn() -> Result<u8>,
) -> Result<u8> {
    let interrupts = Interrupts::watch()?;
    let program = config.program();
    // A *stamp* consists of a file's size and modification time. In each list of stamps, the first entry is for the
    // program, and the remaining entries are for the program's arguments.
    let mut tested_stamps = program_and_argument_stamps(config);
    let mut exit_code = run_test()?;
    let mut previous_runs = PreviousRuns::default();
    // If an argument is the path of a file, that file is watched too. However, the node itself may write to the file,
    // and such a write must not trigger a rerun. If a file changes during two consecutive tests, assume that the node
    // made the second change. Assume the same for a change during the very first test, which is why these flags start
    // as `true`. Treat any other change as an edit by the user.
    let mut changed_in_previous_test = vec![true; config.node_args.len()];
    while !interrupts.arrived() {
        previous_runs.delete_if_superseded();
        warn_if_store_is_large();
        for (index, stamp) in program_and_argument_stamps(config)
            .into_iter()
            .skip(1)
            .enumerate()
        {
            let has_changed = stamp != tested_stamps[index + 1];
            if std::mem::replace(&mut changed_in_previous_test[index], has_changed) && has_changed {
                let file = &config.node_args[index];
                eprint_line(format_args!(
                    "\nThe node seems to write {file}, so the change is ignored."
                ));
                tested_stamps[index + 1] = stamp;
            }
        }
        eprint_line(format_args!(
            "\nWatching {} for changes. Press Ctrl-C to stop.",
            program.display()
        ));
        let mut latest_stamps = tested_stamps.clone();
        loop {
            sleep(POLL_INTERVAL);
            if interrupts.arrived() {
                return Ok(exit_code);
            }
            let previous_stamps =
                std::mem::replace(&mut latest_stamps, program_and_argument_stamps(config));
            if latest_stamps == previous_stamps
                && latest_stamps != tested_stamps
                && program.is_file()
            {
                break;
            }
        }
        tested_stamps = latest_stamps;
        eprint_line("\nThe program has changed.");
        exit_code = run_test().unwrap_or_else(|error| {
            eprint_line(format_args!("eddy: {error:#}"));
            EXIT_CRASH
        });
    }
    Ok(exit_code)
}
