//! Notices that runs may have affected each other through files in the nodes' working directory.
//!
//! Eddy does not see who writes a file. It guesses that the nodes did if the file changed during the command, and the
//! program contains the words of its name. The guess only adds a note to a run that did not pass.

#![expect(
    clippy::disallowed_methods,
    reason = "files have real times, which affect no result"
)]

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Once;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime};

use eddy_harness::analysis::ending::Conclusion;
use eddy_harness::run::warning::WarningKind;
use eddy_harness::tools::progress::print_above;
use walkdir::{DirEntry, Metadata, WalkDir};

use super::files::ProgramText;
use super::own_output::OwnOutput;
use super::{Program, is_code, short_path};
use crate::results::{Harness, RunResult};
use crate::table::wrap_text;

/// Eddy, Git and build tools write to these directories.
#[rustfmt::skip]
const TOOL_DIRECTORIES: &[&str] = &[".git", "__pycache__", "_build", "build", "node_modules", "store", "target"];

const LOG_EXTENSIONS: &[&str] = &["log", "out", "txt"];

/// The search of a subdirectory ends after this many entries, because it may be a large tree of other files.
const ENTRIES_MAX: usize = 1000;

/// The clock of a file system lags by up to one tick of the kernel's timer.
const CLOCK_LAG_MAX: Duration = Duration::from_millis(10);

/// The state of the search for one program's files.
#[derive(Debug)]
pub(super) struct SharedFiles {
    since: SystemTime,
    run_count: AtomicU64,
    note: Once,
}

impl Program {
    /// Notes that a run of the program begins.
    pub(crate) fn count_run(&self) {
        self.shared_files.run_count.fetch_add(1, Ordering::Relaxed);
    }

    /// Prints a note, at most once, if `run` did not pass and the nodes seem to keep files in their working directory.
    pub(crate) fn note_shared_files(&self, run: &RunResult, bench: Harness) {
        let search = &self.shared_files;
        let is_in_doubt = matches!(
            run.conclusion(),
            Conclusion::Failed | Conclusion::Inconclusive
        );
        if !is_in_doubt || search.note.is_completed() {
            return;
        }
        let text = self.files.text(&self.build.command.arguments);
        let has_other_runs = search.run_count.load(Ordering::Relaxed) > 1
            || run.warning(WarningKind::ReplayDiffers).is_some();
        let files = search.find(&working_directory(bench), &text);
        // The only run of a command can have been affected only by a file that was there before.
        let Some(file) = files
            .iter()
            .find(|file| has_other_runs || search.is_from_earlier_command(file))
        else {
            return;
        };
        let consequence = if has_other_runs {
            "one run may have affected another"
        } else {
            "an earlier test may have affected this one"
        };
        let place = match bench {
            Harness::Maelstrom => {
                "$EDDY_DATA_DIR if it is set, and otherwise in a new temporary directory"
            }
            _ => "$EDDY_DATA_DIR, which starts empty in each run",
        };
        let note = format!(
            "note: all runs share the working directory, where {} changed during the test. If your nodes read such \
             files, {consequence}. Keep them in {place}.",
            short_path(file).display()
        );
        search.note.call_once(|| print_above(wrap_text(&note, "")));
    }
}

impl SharedFiles {
    pub(super) fn from_now() -> SharedFiles {
        SharedFiles {
            since: SystemTime::now(),
            run_count: AtomicU64::new(0),
            note: Once::new(),
        }
    }

    /// Returns the files below `directory` that the program with this text seems to have written.
    fn find(&self, directory: &Path, text: &ProgramText) -> BTreeSet<PathBuf> {
        let output = LazyCell::new(OwnOutput::find);
        let mut files = BTreeSet::new();
        let Ok(entries) = fs::read_dir(directory) else {
            return files;
        };
        for path in entries.flatten().map(|entry| entry.path()) {
            if !is_named_in(text, &path) {
                continue;
            }
            for entry in walk(&path) {
                let file = entry.path();
                let is_written = entry
                    .metadata()
                    .is_ok_and(|metadata| self.is_written(&metadata));
                if is_written && !is_code(file) && !may_be_own_output(file, &output, text) {
                    files.insert(entry.into_path());
                }
            }
        }
        files
    }

    fn is_from_earlier_command(&self, file: &Path) -> bool {
        let created = file.metadata().and_then(|metadata| metadata.created());
        created.is_ok_and(|time| time + CLOCK_LAG_MAX < self.since)
    }

    fn is_written(&self, file: &Metadata) -> bool {
        let period = self.since..=SystemTime::now();
        file.is_file() && file.modified().is_ok_and(|time| period.contains(&time))
    }
}

/// Returns whether the program's text contains every word of a file's name.
fn is_named_in(text: &ProgramText, path: &Path) -> bool {
    // A library may add the extension, and the program a number or a node's ID such as `n0`.
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    stem.split(|c: char| !c.is_alphabetic())
        .all(|word| text.mentions(word.trim_end_matches('n')))
}

/// Returns up to [`ENTRIES_MAX`] entries at and below `path`, outside the [`TOOL_DIRECTORIES`].
fn walk(path: &Path) -> impl Iterator<Item = DirEntry> {
    WalkDir::new(path)
        .into_iter()
        .filter_entry(|entry| {
            !TOOL_DIRECTORIES
                .iter()
                .any(|name| entry.file_name() == *name)
        })
        .take(ENTRIES_MAX)
        .flatten()
}

/// Returns the directory in which nodes run. Maelstrom uses Java's temporary directory, which ignores `TMPDIR` on Linux.
fn working_directory(bench: Harness) -> PathBuf {
    match bench {
        Harness::Maelstrom if cfg!(target_os = "linux") => "/tmp".into(),
        Harness::Maelstrom => std::env::temp_dir(),
        _ => ".".into(),
    }
}

/// Returns whether `file` may hold Eddy's output or its JUnit report.
fn may_be_own_output(file: &Path, output: &OwnOutput, text: &ProgramText) -> bool {
    let extension = file.extension().unwrap_or_default();
    if extension == "xml" || output.reaches(file) {
        return true;
    }
    // The end of a pipeline cannot always be seen, so what looks like a log must be named more
    // exactly than other files. The program may still add a number, as in `state$id.log`.
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    let fixed_end = name.rsplit(char::is_numeric).next().unwrap_or_default();
    output.is_piped()
        && LOG_EXTENSIONS.iter().any(|log| extension == *log)
        && !text.mentions(fixed_end)
}
