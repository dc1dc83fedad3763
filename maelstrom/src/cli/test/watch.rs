//! Implements `eddy test --watch`, which reruns a test whenever the node's program changes. A change cancels the
//! test that is under way.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::thread;
use std::time::Duration;

use anyhow::Result;
use eddy_harness::host::{CancelReason, Cancellation, Interrupts, file_stamp};
use eddy_harness::stderr::eprint_line;

use crate::Workbench;
use crate::exit::EXIT_CRASH;
use crate::run::housekeeping::{PreviousRuns, warn_if_store_is_large};
use crate::session::{Session, code_files, is_code};
use crate::spec::TestConfig;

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
    workbench: &Workbench,
    run_test: impl Fn(&Workbench) -> Result<u8>,
) -> Result<u8> {
    let _interrupts = Interrupts::watch()?;
    let mut files = WatchedFiles::new(config);
    let mut previous_runs = PreviousRuns::default();
    let mut is_first_test = true;
    loop {
        let session = Session::until_new_build(files.begin_test());
        let result = session.run(workbench, &run_test);
        let is_canceled = result.is_err()
            && (session.cancellation.reason() == Some(CancelReason::NewBuild)
                || files.is_one_missing());
        let code = match result {
            Ok(code) => code,
            Err(_) if is_canceled => EXIT_CRASH,
            Err(error) if is_first_test => return Err(error),
            Err(error) => {
                eprint_line(format_args!("eddy: {error:#}"));
                EXIT_CRASH
            }
        };
        is_first_test = false;
        if session.cancellation.reason() == Some(CancelReason::Signal) {
            return Ok(code);
        }
        files.ignore_writes_of_the_node();
        if is_canceled {
            files.tested_stamps.clear();
            eprint_line("\nThe program has changed, so its test was canceled.");
        } else {
            previous_runs.delete_if_superseded();
            warn_if_store_is_large();
            let program = config.program().display();
            eprint_line(format_args!(
                "\nWatching {program} for changes. Press Ctrl-C to stop."
            ));
        }
        if !files.wait_for_change() {
            return Ok(code);
        }
        if !is_canceled {
            eprint_line("\nThe program has changed.");
        }
    }
}

/// The program's code, and the other files among its arguments.
///
/// The node itself may write to such a file, and that must not trigger a rerun. If a file other than code changes during
/// the first test, or during two consecutive tests, the node is assumed to have changed it. Any other change is an edit.
struct WatchedFiles<'a> {
    config: &'a TestConfig,
    /// Every file that has belonged to the program, including those that are absent now.
    paths: BTreeSet<PathBuf>,
    /// The code on the command line. A test does not start while a linker or an editor has removed one of these files.
    required: Vec<PathBuf>,
    /// The stamp of each file when the latest test began.
    tested_stamps: BTreeMap<PathBuf, Option<String>>,
    /// The other arguments, each with whether a change during the next test counts as the node's.
    may_be_output: BTreeMap<PathBuf, bool>,
}

impl WatchedFiles<'_> {
    fn new(config: &TestConfig) -> WatchedFiles<'_> {
        let arguments = config.node_args.iter().map(PathBuf::from);
        let (mut required, others): (Vec<_>, Vec<_>) =
            arguments.clone().partition(|it| is_code(it));
        required.extend(Some(config.program().to_owned()).filter(|it| it.is_file()));
        WatchedFiles {
            config,
            paths: arguments.collect(),
            required,
            tested_stamps: BTreeMap::new(),
            may_be_output: others.into_iter().map(|path| (path, true)).collect(),
        }
    }

    /// Notes the state of the files. Returns those whose changes must cancel the test, apart from the code.
    fn begin_test(&mut self) -> Vec<PathBuf> {
        self.paths
            .extend(code_files(self.config.program(), &self.config.node_args));
        self.tested_stamps = self.stamps();
        let inputs = self
            .may_be_output
            .iter()
            .filter(|(_, is_output)| !**is_output);
        inputs.map(|(path, _)| path.clone()).collect()
    }

    fn stamps(&self) -> BTreeMap<PathBuf, Option<String>> {
        let paths = self.paths.iter();
        paths.map(|path| (path.clone(), file_stamp(path))).collect()
    }

    fn is_one_missing(&self) -> bool {
        !self.required.iter().all(|path| path.is_file())
    }

    /// Returns `true` once the files have changed and are stable, and `false` after a signal.
    fn wait_for_change(&self) -> bool {
        let mut previous_stamps = self.stamps();
        loop {
            thread::sleep(POLL_INTERVAL);
            if Cancellation::default().check().is_err() {
                return false;
            }
            let stamps = self.stamps();
            if stamps != self.tested_stamps && stamps == previous_stamps && !self.is_one_missing() {
                return true;
            }
            previous_stamps = stamps;
        }
    }

    /// Decides which of the changes during the latest test were the node's.
    fn ignore_writes_of_the_node(&mut self) {
        for (path, may_be_output) in &mut self.may_be_output {
            let stamp = file_stamp(path);
            let has_changed = stamp != self.tested_stamps[path];
            if has_changed && *may_be_output {
                eprint_line(format_args!(
                    "\nThe node seems to write {}, so the change is ignored.",
                    path.display()
                ));
                self.tested_stamps.insert(path.clone(), stamp);
            }
            *may_be_output = has_changed;
        }
    }
}
