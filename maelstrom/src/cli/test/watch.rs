//! Implements `eddy test --watch`, which reruns a test whenever the node's program changes. A change cancels the
//! test that is under way.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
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

/// The extensions of files that an interpreter or a virtual machine runs.
const CODE_EXTENSIONS: &[&str] = &[
    "cjs", "clj", "dll", "exs", "jar", "java", "js", "lua", "mjs", "php", "pl", "py", "rb", "sh",
    "ts",
];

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
    let mut files = WatchedFiles::new(config);
    let mut previous_runs = PreviousRuns::default();
    let mut attempt = files.run_until_edited(&interrupts, &run_test).transpose()?;
    while !interrupts.arrived() {
        files.ignore_writes_of_the_node();
        if attempt.is_some() {
            previous_runs.delete_if_superseded();
            warn_if_store_is_large();
            eprint_line(format_args!(
                "\nWatching {} for changes. Press Ctrl-C to stop.",
                config.program().display()
            ));
            let keep_waiting = || {
                thread::sleep(POLL_INTERVAL);
                !interrupts.arrived()
            };
            if !files.wait_for_change(|_| true, keep_waiting) {
                break;
            }
            eprint_line("\nThe program has changed.");
        } else {
            eprint_line("\nThe program has changed, so its test was canceled.");
        }
        attempt = files.run_until_edited(&interrupts, || {
            run_test().unwrap_or_else(|error| {
                if !interrupts.is_canceled() {
                    eprint_line(format_args!("eddy: {error:#}"));
                }
                EXIT_CRASH
            })
        });
    }
    Ok(attempt.unwrap_or(EXIT_CRASH))
}

/// The program, which has the index 0, and the files among its arguments.
///
/// The node itself may write to such a file, and that must not trigger a rerun. If a file other than code changes during
/// the first test, or during two consecutive tests, the node is assumed to have changed it. Any other change is an edit.
struct WatchedFiles<'a> {
    config: &'a TestConfig,
    /// The size and the modification time of each file when the latest test began.
    tested_stamps: Vec<Option<String>>,
    /// For each file, whether a change during the next test counts as the node's.
    may_be_output: Vec<bool>,
}

impl WatchedFiles<'_> {
    fn new(config: &TestConfig) -> WatchedFiles<'_> {
        let arguments = config.node_args.iter().map(|argument| !is_code(argument));
        WatchedFiles {
            config,
            tested_stamps: Vec::new(),
            may_be_output: [false].into_iter().chain(arguments).collect(),
        }
    }

    /// Runs a test. If the user edits a file meanwhile, cancels the test and returns `None`.
    fn run_until_edited<T>(
        &mut self,
        interrupts: &Interrupts,
        test: impl FnOnce() -> T,
    ) -> Option<T> {
        self.tested_stamps = program_and_argument_stamps(self.config);
        let files = &*self;
        let result = thread::scope(|threads| {
            // The thread ends when this closure drops the sender.
            let (_sender, test_end) = mpsc::channel::<()>();
            threads.spawn(move || {
                let is_edit = |index: usize| !files.may_be_output[index];
                let keep_waiting =
                    || test_end.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout);
                interrupts.set_canceled(files.wait_for_change(is_edit, keep_waiting));
            });
            test()
        });
        let is_canceled = interrupts.is_canceled();
        interrupts.set_canceled(false);
        (!is_canceled).then_some(result)
    }

    /// Polls the files that `is_watched` selects after each call of `keep_waiting`. Returns `true` once they have changed
    /// and are stable, and `false` if `keep_waiting` does.
    fn wait_for_change(
        &self,
        is_watched: impl Fn(usize) -> bool,
        keep_waiting: impl Fn() -> bool,
    ) -> bool {
        let differ = |a: &[Option<String>], b: &[Option<String>]| {
            (0..a.len()).any(|index| is_watched(index) && a[index] != b[index])
        };
        let mut previous_stamps = self.tested_stamps.clone();
        while keep_waiting() {
            let stamps = program_and_argument_stamps(self.config);
            if differ(&stamps, &self.tested_stamps)
                && !differ(&stamps, &previous_stamps)
                && self.config.program().is_file()
            {
                return true;
            }
            previous_stamps = stamps;
        }
        false
    }

    /// Decides which of the changes during the latest test were the node's.
    fn ignore_writes_of_the_node(&mut self) {
        let stamps = program_and_argument_stamps(self.config);
        for (index, stamp) in stamps.into_iter().enumerate().skip(1) {
            let file = &self.config.node_args[index - 1];
            let has_changed = stamp != self.tested_stamps[index];
            if has_changed && self.may_be_output[index] {
                eprint_line(format_args!(
                    "\nThe node seems to write {file}, so the change is ignored."
                ));
                self.tested_stamps[index] = stamp;
            }
            self.may_be_output[index] = has_changed && !is_code(file);
        }
    }
}

fn is_code(file: &str) -> bool {
    file.rsplit_once('.')
        .is_some_and(|(_, extension)| CODE_EXTENSIONS.contains(&extension))
}
