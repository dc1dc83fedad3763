//! Reads the files of a stored run. The run may come from Eddy (this test harness) or from Maelstrom. The `upstream`
//! module parses Maelstrom's log file.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;

use anyhow::{Context, Result, bail};
use serde::Deserialize;

use super::{
    EDDY_LOG_FILE, FAILURE_FILE, INTERRUPTED_REASON, LOGS_FILE, MAELSTROM_LOG_FILE,
    MaelstromFailure, RECORD_FILE, RunDirectory, RunRecord, RunState, STATES_FILE, files, upstream,
};
use crate::cluster::trace::{Log, LogLine, RecoveryRecord, StateLog};
use crate::edn::{self, Value};
use crate::history::{self, History};
use crate::run::check::AbortCause;
use crate::run::check::lookup::value_at;
use crate::run::warning::{RecoveryObservation, Warning, WarningKind};
use crate::tools::json_error;
use crate::tools::limits::STORED_FILE_BYTES;

/// The possible names of the history file.
const HISTORY_FILES: [&str; 3] = ["history.edn", "history.edn.gz", "history.jsonl"];

impl RunDirectory {
    /// Returns the *record*, which holds the run's parameters. Eddy stores the record in `test.json`. For a Maelstrom
    /// run, the record is reconstructed from Maelstrom's log. Returns `None` if neither source is available.
    ///
    /// # Errors
    ///
    /// Returns an error that names the file if `test.json` cannot be read.
    pub fn record(&self) -> Result<Option<RunRecord>> {
        let path = self.file(RECORD_FILE);
        if !path.is_file() {
            return Ok(upstream::read_record(&self.file(MAELSTROM_LOG_FILE)));
        }
        let read = || -> Result<RunRecord> {
            let text = self.read(RECORD_FILE)?;
            serde_json::from_str(&text)
                .map_err(|error| json_error::in_file(error, "the options of a test"))
        };
        let record = read().with_context(|| format!("the record of a run {}", path.display()))?;
        Ok(Some(record))
    }

    /// Returns the history that Eddy or Maelstrom wrote. Ignores an incomplete last line, which a killed run can leave
    /// behind. The damaged history of a run that Maelstrom has checked is read up to the damage, and then has fewer
    /// operations than the [results count](RunDirectory::operation_count).
    ///
    /// # Errors
    ///
    /// Returns an error if there is no history or a line cannot be parsed. The error message includes the file name and
    /// describes the expected input.
    pub fn history(&self) -> Result<History> {
        for name in HISTORY_FILES {
            let path = self.file(name);
            if !path.is_file() {
                continue;
            }
            // Eddy ends every line with a line break, so in Eddy's own histories an unterminated last line is
            // incomplete and must be dropped. Other programs may omit the final line break, so their last line is kept.
            if name == "history.edn" && self.file(RECORD_FILE).is_file() {
                return read_complete_lines(&path)
                    .and_then(|text| history::read_edn(&text))
                    .with_context(|| format!("history {}", path.display()));
            }
            if self.has_maelstrom_files() {
                return upstream::history::read(self, &path);
            }
            return history::read_file(&path);
        }
        bail!(
            "{} holds no history.edn and no history.jsonl: expected the directory of a run, such as \
             store/latest",
            self.path.display()
        )
    }

    /// Returns the timestamped log lines of the nodes. The result is empty if there is no `logs.jsonl`, as in a
    /// Maelstrom run.
    ///
    /// # Errors
    ///
    /// Returns an error that names the file if `logs.jsonl` exists but cannot be read.
    pub fn node_log(&self) -> Result<Log> {
        self.selected_log_lines(|_| true)
    }

    /// Like [`node_log`](RunDirectory::node_log), but only with the lines that `keep` accepts.
    ///
    /// # Errors
    ///
    /// Returns the same errors as `node_log`.
    pub fn selected_log_lines(&self, keep: impl FnMut(&LogLine) -> bool) -> Result<Log> {
        self.read_optional(LOGS_FILE, |file| Log::read(file, keep))
    }

    /// Returns the internal states that the nodes reported during the run. The result is empty if there is no
    /// `states.jsonl`.
    ///
    /// # Errors
    ///
    /// Returns an error that names the file if `states.jsonl` exists but cannot be read.
    pub fn states(&self) -> Result<StateLog> {
        self.read_optional(STATES_FILE, StateLog::read)
    }

    /// Like [`states`](RunDirectory::states), but only with the states up to `until_us` whose node and time `keep`
    /// accepts. Times are in microseconds since the history began.
    ///
    /// # Errors
    ///
    /// Returns the same errors as `states`.
    pub fn selected_states(
        &self,
        until_us: i64,
        keep: impl Fn(&str, i64) -> bool,
    ) -> Result<StateLog> {
        self.read_optional(STATES_FILE, |file| {
            StateLog::read_selection(file, until_us, keep)
        })
    }

    /// Returns the phases after the history. The result is empty if the run had none.
    ///
    /// # Errors
    ///
    /// Returns an error that names the file if it exists but cannot be read.
    pub fn recovery(&self) -> Result<RecoveryRecord> {
        self.read_optional(super::RECOVERY_FILE, RecoveryRecord::read)
    }

    pub(super) fn read_optional<T: Default>(
        &self,
        name: &str,
        read: impl FnOnce(BufReader<File>) -> Result<T>,
    ) -> Result<T> {
        let path = self.file(name);
        if !path.is_file() {
            return Ok(T::default());
        }
        File::open(&path)
            .map_err(Into::into)
            .and_then(|file| read(BufReader::new(file)))
            .with_context(|| path.display().to_string())
    }

    /// Returns whether this run comes from Maelstrom rather than Eddy. Any run without `test.json` counts as a
    /// Maelstrom run.
    pub fn is_maelstrom_run(&self) -> bool {
        !self.file(RECORD_FILE).is_file()
    }

    /// Returns the run's stored warnings. For a Maelstrom run, returns one warning for each node that printed an
    /// invalid line, because Maelstrom ignores all later output of such a node.
    pub fn warnings(&self) -> Vec<Warning> {
        if self.is_maelstrom_run() {
            return Vec::from_iter(self.ignored_nodes().into_iter().map(|node| node.warning));
        }
        let results = self.results_json().unwrap_or_default();
        let stored_warnings = results["warnings"].as_array().into_iter().flatten();
        stored_warnings
            .filter_map(|warning| {
                Some(Warning {
                    kind: WarningKind::from_name(warning["kind"].as_str()?)?,
                    node: warning["node"].as_str().map(str::to_owned),
                    count: warning["count"].as_u64()?,
                    first: warning["first"].as_str()?.to_owned(),
                    subject: serde_json::from_value(warning["subject"].clone()).unwrap_or_default(),
                })
            })
            .collect()
    }

    /// Returns what the recovery check saw, according to `results.json`.
    pub fn recovery_observation(&self) -> RecoveryObservation {
        let mut results = self.results_json().unwrap_or_default();
        let observation = results
            .get_mut("recovery-check")
            .map(serde_json::Value::take);
        serde_json::from_value(observation.unwrap_or_default()).unwrap_or_default()
    }

    /// Returns why the run aborted, if it did, or if Maelstrom could not check it. Releases up to 0.3.0 stored no cause,
    /// so their runs count as aborted by a node.
    pub fn abort(&self) -> Option<(AbortCause, String)> {
        if let Some(MaelstromFailure::Harness(reason)) = self.maelstrom_failure()
            && !self.was_maelstrom_interrupted()
        {
            return Some((AbortCause::Harness, reason));
        }
        let RunState::Aborted(reason) = self.state() else {
            return None;
        };
        if reason == INTERRUPTED_REASON {
            return Some((AbortCause::Harness, reason));
        }
        let results = self.results_json().unwrap_or_default();
        let cause = AbortCause::deserialize(&results["observations"]["abort"]);
        Some((cause.unwrap_or(AbortCause::Node), reason))
    }

    /// Returns whether the run has a history file, even an empty one.
    pub fn has_history(&self) -> bool {
        HISTORY_FILES.iter().any(|name| self.file(name).is_file())
    }

    /// Returns the status of the run, such as running or finished.
    pub fn state(&self) -> RunState {
        let exists = |name: &str| self.file(name).is_file();
        if !exists("results.edn")
            && let Ok(reason) = self.read(FAILURE_FILE)
        {
            return RunState::Aborted(reason.trim_end().to_owned());
        }
        if exists("results.json") || exists("results.edn") {
            return RunState::Finished;
        }
        // Ctrl-C reaches the nodes too, so Maelstrom may report that they crashed.
        if self.was_maelstrom_interrupted() {
            return RunState::Aborted(INTERRUPTED_REASON.to_owned());
        }
        if let Some(failure) = self.maelstrom_failure() {
            return RunState::Aborted(failure.to_string());
        }
        // Eddy keeps the record file locked during a run. A Maelstrom run has no such file, so check for recent writes
        // to Maelstrom's log instead.
        let is_running = match File::open(self.file(RECORD_FILE)) {
            Ok(record_file) => files::is_locked(&record_file),
            Err(_) => {
                !exists(EDDY_LOG_FILE) && upstream::is_being_written(&self.file(MAELSTROM_LOG_FILE))
            }
        };
        if is_running {
            RunState::Running
        } else {
            RunState::Died
        }
    }

    /// Returns whether the history is truncated. That is the case if the run was interrupted, has aborted, or is still
    /// running. See also [`operation_count`](RunDirectory::operation_count).
    ///
    /// Maelstrom writes its whole history at once, after the last operation. For a Maelstrom run, this method therefore
    /// checks only whether the run aborted for another reason than an interrupt.
    pub fn is_history_truncated(&self) -> bool {
        if !self.file(RECORD_FILE).is_file() {
            return matches!(self.state(), RunState::Aborted(reason) if reason != INTERRUPTED_REASON);
        }
        match (self.results_json(), self.state()) {
            (_, RunState::Running | RunState::Aborted(_)) => true,
            (Some(results), _) => results["interrupted"] == true,
            (None, RunState::Finished | RunState::Died) => match self.results_edn() {
                Some(results) => results.get("interrupted") == Some(&Value::Bool(true)),
                None => !self.history_line_counts_match(),
            },
        }
    }

    /// Returns whether `history.edn` and `history.txt` have the same number of lines. If they do, the history is
    /// complete, because `history.txt` is written only after the last operation. A full disk could still truncate the
    /// files, but then their line counts would differ.
    fn history_line_counts_match(&self) -> bool {
        let [edn_lines, text_lines] =
            ["history.edn", "history.txt"].map(|name| count_lines(&self.file(name)).ok());
        edn_lines.is_some_and(|lines| lines > 0) && edn_lines == text_lines
    }

    /// Returns the number of operations according to the stored results. A history with fewer operations than this has
    /// been truncated, for example by a full disk.
    pub fn operation_count(&self) -> Option<u64> {
        let from_json = self
            .results_json()
            .and_then(|results| results["stats"]["count"].as_u64());
        from_json
            .or_else(|| Some(value_at(&self.results_edn()?, "stats count")?.as_number()? as u64))
    }

    /// Returns the content of `results.json`, or `None` if the file is missing or invalid.
    pub fn results_json(&self) -> Option<serde_json::Value> {
        serde_json::from_str(&self.read("results.json").ok()?).ok()
    }

    /// Returns the content of `results.edn`, or `None` if the file is missing or invalid.
    pub fn results_edn(&self) -> Option<Value> {
        self.read_results_edn().ok()
    }

    /// Returns the content of `results.edn`, or the reason why it cannot be read.
    pub fn read_results_edn(&self) -> Result<Value> {
        Ok(edn::parse(&self.read("results.edn")?)?)
    }

    /// Reads a file in the run directory. Returns an error if the file is larger than [`STORED_FILE_BYTES`].
    fn read(&self, name: &str) -> Result<String> {
        let mut text = String::new();
        let mut file = File::open(self.file(name))?.take(STORED_FILE_BYTES.get() + 1);
        if STORED_FILE_BYTES.is_exceeded_by(file.read_to_string(&mut text)?) {
            bail!("the file is larger than the limit of {STORED_FILE_BYTES}");
        }
        Ok(text)
    }
}

/// Returns the number of line breaks in a file.
fn count_lines(path: &Path) -> io::Result<usize> {
    let mut file = BufReader::new(File::open(path)?);
    let mut lines = 0;
    loop {
        let bytes = file.fill_buf()?;
        if bytes.is_empty() {
            return Ok(lines);
        }
        lines += bytes.iter().filter(|&&byte| byte == b'\n').count();
        let length = bytes.len();
        file.consume(length);
    }
}

/// Returns the text of a file up to its last line break.
fn read_complete_lines(path: &Path) -> Result<String> {
    let mut text = fs::read(path)?;
    let end = text.iter().rposition(|&byte| byte == b'\n');
    text.truncate(end.map_or(0, |end| end + 1));
    String::from_utf8(text).context("not UTF-8")
}
