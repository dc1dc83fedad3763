//! Implements `eddy test --watch`, which reruns a test whenever the node's program changes. A change of a file that
//! the command names cancels the test that is under way. After any other edit, that test finishes first.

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
use crate::session::{Files, Program, Session, is_code, is_source, short_path};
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
    let mut files = WatchedFiles::new(config)?;
    let mut previous_runs = PreviousRuns::default();
    let mut is_first_test = true;
    loop {
        let session = Session::until_new_build(files.stamps.keys().cloned().collect());
        let result = workbench.in_session(&session, &run_test);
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
        let is_edited = session
            .first_program()
            .is_some_and(|it| files.end_test(&it));
        if is_canceled {
            eprint_line("\nThe program has changed, so its test was canceled.");
        } else {
            previous_runs.delete_if_superseded();
            warn_if_store_is_large();
            let program = config.program().display();
            eprint_line(format_args!(
                "\nWatching {program} for changes. Press Ctrl-C to stop."
            ));
        }
        if !files.wait_for_change(is_canceled || is_edited) {
            return Ok(code);
        }
        if !is_canceled {
            eprint_line("\nThe program has changed.");
        }
    }
}

/// The program's code, and the other files among its arguments.
struct WatchedFiles {
    /// Every file that has belonged to the program, with its stamp when a test last began or ended.
    stamps: BTreeMap<PathBuf, Option<String>>,
    /// The code on the command line. A test does not start while a linker or an editor has removed one of these files.
    required: Vec<PathBuf>,
    /// The files that changed just before the latest test, when no node ran.
    saved_by_user: BTreeSet<PathBuf>,
    /// Whether every test so far has written a file. An argument other than code is suspected from the start, and for it
    /// only the previous test counts.
    is_always_written: BTreeMap<PathBuf, bool>,
}

impl WatchedFiles {
    fn new(config: &TestConfig) -> Result<WatchedFiles> {
        let required = Files::of(&std::path::absolute(config.program())?, &config.node_args).named;
        let arguments = config.node_args.iter().map(PathBuf::from);
        Ok(WatchedFiles {
            stamps: stamps_of(arguments.clone().chain(required.clone())),
            required: required.into_iter().filter(|it| it.is_file()).collect(),
            saved_by_user: BTreeSet::new(),
            is_always_written: arguments
                .filter(|it| !is_code(it))
                .map(|it| (it, true))
                .collect(),
        })
    }

    fn is_one_missing(&self) -> bool {
        !self.required.iter().all(|path| path.is_file())
    }

    /// Returns whether the user edited a file during the test of `program`.
    ///
    /// The test itself may write code while its first nodes start, and other files at any time. Such a change is the
    /// test's if a wrapper may have built the file, or if the earlier tests saw the same.
    fn end_test(&mut self, program: &Program) -> bool {
        self.stamps = stamps_of(program.snapshots.iter().map(|it| it.path.clone()));
        let (files, written_at_start) = (&program.files, program.written_at_start.get());
        // On Maelstrom, the start spans the whole test, so any wrapper would hide too many edits.
        let may_build = files.compiles || files.has_wrapper && written_at_start.is_some();
        let mut is_edited = false;
        for snapshot in &program.snapshots {
            let path = &snapshot.path;
            let is_code = files.guessed.contains(path) || is_code(path);
            let may_be_output = match written_at_start {
                Some(written) if is_code => written.contains(path),
                _ => snapshot.is_touched(),
            };
            let was_always_written = self.is_always_written.get(path).copied();
            let is_input = is_code && was_always_written == Some(false);
            self.is_always_written
                .insert(path.clone(), may_be_output && !is_input);
            let is_named = files.named.contains(path);
            if !snapshot.has_changed() || is_code && !is_named && files.is_compiled(path) {
                continue;
            }
            let may_be_built =
                may_build && is_code && !is_source(path) && !self.saved_by_user.contains(path);
            if may_be_output && !is_named && (may_be_built || was_always_written == Some(true)) {
                eprint_line(format_args!(
                    "\nThe node seems to write {}, so the change is ignored.",
                    short_path(path).display()
                ));
            } else {
                is_edited = true;
            }
        }
        is_edited
    }

    /// Returns `true` once the files have changed and are stable, and `false` after a signal.
    fn wait_for_change(&mut self, has_changed: bool) -> bool {
        self.saved_by_user.clear();
        loop {
            thread::sleep(POLL_INTERVAL);
            if Cancellation::default().check().is_err() {
                return false;
            }
            let mut is_stable = !self.is_one_missing();
            for (path, stamp) in &mut self.stamps {
                if std::mem::replace(stamp, file_stamp(path)) != *stamp {
                    self.saved_by_user.insert(path.clone());
                    is_stable = false;
                }
            }
            if is_stable && (has_changed || !self.saved_by_user.is_empty()) {
                return true;
            }
        }
    }
}

fn stamps_of(paths: impl Iterator<Item = PathBuf>) -> BTreeMap<PathBuf, Option<String>> {
    paths.map(|it| (it.clone(), file_stamp(&it))).collect()
}
