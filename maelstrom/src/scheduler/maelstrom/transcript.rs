//! Reads the output of a Maelstrom process, and finds the run that the process has stored.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Output};

use anyhow::{Context, Error, Result, anyhow};
use eddy_harness::run::store::{MaelstromFailure, RunDirectory};
use walkdir::WalkDir;

use crate::run::housekeeping;
use crate::stored::find_runs;

/// Jepsen logs this line once it has created the run's directory.
pub(super) const TEST_STARTED_LINE: &str = "Running test:";

/// What a Maelstrom process has printed, and how it exited.
pub(super) struct Transcript {
    text: String,
    /// The text without `-` and `:`. A run is named after its start time in that form, so this has the name of a run
    /// that aborted before Maelstrom logged any path.
    compact_text: String,
    status: ExitStatus,
}

impl Transcript {
    pub(super) fn new(output: &Output) -> Transcript {
        let stdout = String::from_utf8_lossy(&output.stdout);
        let stderr = String::from_utf8_lossy(&output.stderr);
        let text = format!("{stdout}{stderr}");
        Transcript {
            compact_text: compact(&text),
            text,
            status: output.status,
        }
    }

    /// Returns the run that this process has stored, or `None` if it is not among `new_runs`.
    ///
    /// There may be several new runs if another Maelstrom ran at the same time. A run that the
    /// transcript mentions is preferred, and only such a run is registered for housekeeping.
    pub(super) fn claim_run(&self, new_runs: Vec<PathBuf>) -> Option<RunDirectory> {
        let path = new_runs.into_iter().max_by_key(|run| self.mentions(run))?;
        if self.mentions(&path) {
            housekeeping::register_run(&path);
        }
        Some(RunDirectory::open(&path))
    }

    /// Copies this process's run to `store` if Maelstrom ran in one of `directories` instead, and returns the copy. That
    /// happens if a wrapper script changes the directory.
    ///
    /// # Errors
    ///
    /// Returns an error if the run cannot be copied.
    pub(super) fn fetch_run(
        &self,
        directories: &[PathBuf],
        store: &Path,
    ) -> Result<Option<PathBuf>> {
        let found = directories.iter().find_map(|directory| {
            let other_store = directory.join("store");
            let runs = find_runs(&other_store);
            let run = runs.into_iter().find(|run| self.mentions(run))?;
            let copy = store.join(run.strip_prefix(&other_store).ok()?);
            Some((run, copy))
        });
        let Some((run, copy)) = found else {
            return Ok(None);
        };
        copy_directory(&run, &copy)
            .with_context(|| format!("cannot copy {} to {}", run.display(), copy.display()))?;
        Ok(Some(copy))
    }

    pub(super) fn mentions(&self, run: &Path) -> bool {
        run.file_name().is_some_and(|name| {
            self.compact_text
                .contains(&compact(&name.to_string_lossy()))
        })
    }

    /// Returns the error for a process whose run was not found. `wrapper` is the launcher, if that is the user's own.
    pub(super) fn missing_run_error(&self, wrapper: Option<&Path>) -> Error {
        let failure = self.error(&self.text);
        let Some(wrapper) = wrapper.map(Path::display) else {
            return failure;
        };
        if self.text.contains(TEST_STARTED_LINE) || self.text.contains("/results.edn") {
            return anyhow!(
                "Maelstrom ran the test, but stored it where Eddy cannot find it. Let {wrapper} start Maelstrom in \
                 the current directory, or set MAELSTROM to Maelstrom's own directory."
            );
        }
        // A table of results shows only the first line.
        anyhow!(
            "{}. No test was started: check that {wrapper} starts Maelstrom and passes on its arguments, \"$@\".",
            failure.to_string().replace("\n ", "")
        )
    }

    /// Returns the error for a process that stored a run without results.
    ///
    /// Only the output after the last `INFO` log line counts. The earlier output may quote a node's exceptions, which
    /// could be mistaken for a failure of Maelstrom itself.
    pub(super) fn unfinished_run_error(&self) -> Error {
        let from_last_log_line = self
            .text
            .rfind("\nINFO [")
            .map_or(&*self.text, |start| &self.text[start + 1..]);
        self.error(
            from_last_log_line
                .split_once('\n')
                .map_or(from_last_log_line, |(_, rest)| rest),
        )
    }

    /// Returns the failure that `excerpt`, a part of the transcript, describes.
    fn error(&self, excerpt: &str) -> Error {
        let failure = MaelstromFailure::of_output(excerpt);
        anyhow!("{failure} ({})", self.status)
    }
}

fn compact(text: &str) -> String {
    text.replace(['-', ':'], "")
}

fn copy_directory(from: &Path, to: &Path) -> Result<()> {
    for entry in WalkDir::new(from) {
        let entry = entry?;
        let target = to.join(entry.path().strip_prefix(from)?);
        if entry.file_type().is_dir() {
            fs::create_dir_all(target)?;
        } else {
            fs::copy(entry.path(), target)?;
        }
    }
    Ok(())
}
