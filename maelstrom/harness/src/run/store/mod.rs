//! Stores the files of each run in a directory of its own. The tree of these directories is called the *store*. The
//! store also has symbolic links: `current` points to the run that started last, and `latest` points to the run that
//! ended last. Each workload has its own `latest` link, too.
//!
//! `test.json` is written before a run starts, and `history.edn` is written during the run. A run's history can
//! therefore be checked even if the run's process was killed. [`RunDirectory::state`] reports whether a run is still in
//! progress and, if not, how it ended.
//!
//! The results are written before the verdict is printed. The reports follow the verdict, because they take seconds in
//! a large run. If the disk is full, Eddy warns about each missing file and still prints the verdict. An interrupted
//! run without an anomaly skips `messages.html` if it has more than 100,000 messages.
//!
//! Every read of broadcast and g-set returns the whole set, so their histories grow with the square of the run's
//! length. Most of a long run is `history.edn` and `history.txt`.

mod failed_checkers;
mod files;
mod links;
mod pages;
mod partial_history;
mod reading;
mod record;
mod results;
mod stacks;
mod stream;
mod upstream;

#[cfg(test)]
mod tests;

use std::cell::Cell;
use std::fs::{self, File};
use std::io::{BufWriter, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result};
use jiff::ZonedDateTime;

use crate::cluster::trace::{LogLine, RecoveryRecord, StateReport};
use crate::history::{History, Operation};

pub use failed_checkers::failed_checkers;
pub use links::is_copied_link;
pub(crate) use pages::RunSummary;
pub use pages::{LOGS_FILE, MESSAGES_FILE, RECOVERY_FILE, STATES_FILE};
pub use record::RunRecord;
pub use stacks::{STACKS_DIRECTORY, STACKS_FILE};
pub use stream::LineStream;
pub use upstream::INTERRUPTED_REASON;
pub(crate) use upstream::IgnoredNode;
pub use upstream::{MAELSTROM_STORE, MaelstromFailure};

/// The name of the directory in which Maelstrom records the messages of a run.
pub const NET_JOURNAL: &str = "net-journal";

/// The name of the file that holds the [`RunRecord`].
const RECORD_FILE: &str = "test.json";

/// The name of the log file that Eddy, this test harness, writes for a run.
const EDDY_LOG_FILE: &str = "eddy.log";

/// The name of the log file that Maelstrom writes for a run.
const MAELSTROM_LOG_FILE: &str = "jepsen.log";

/// The name of the file that holds the reason why a run aborted.
const FAILURE_FILE: &str = "failure.txt";

/// If `history.edn` is larger than this many bytes, `history.jsonl` is not written.
const JSON_HISTORY_MAX_BYTES: u64 = 20_000_000;

/// The directory of one run. Its path is usually `store/<workload>/<time>/`, but it can also be outside the store.
///
/// | file | content | written |
/// |---|---|---|
/// | `test.json` | the [`RunRecord`]: workload, options, seed, nodes | before the run |
/// | `eddy.log`, and the link `jepsen.log` | the run's log, which ends with the results | during the run |
/// | `history.edn` | every operation | during the run |
/// | `messages.jsonl` | every message | during the run |
/// | `states.jsonl` | the states that nodes reported, if any | during the run |
/// | `logs.jsonl` | the nodes' timestamped log lines from stderr, if any | during the run |
/// | `history.txt` | the operations as text, as Maelstrom writes them | after the run |
/// | `history.jsonl` | the operations as JSON, unless `history.edn` exceeds 20 MB | after the run |
/// | `stacks.json`, `stacks/` | where the nodes waited, and their whole dumps | after a run that failed |
/// | `failure.txt` | the reason why the run aborted | after a run that aborted |
/// | `results.edn` | the verdict and the results of every checker | after the analysis, unless the run aborted |
/// | `results.json` | the same, with the warnings and the explanation | after the analysis |
#[derive(Debug)]
pub struct RunDirectory {
    path: PathBuf,
    /// The root directory of the store, which contains the `latest` and `current` links. Only `create` sets this field.
    /// `at` and `open` leave it `None`.
    root: Option<PathBuf>,
    /// The open `test.json` file. This process holds a lock on the file while the run is in progress.
    lock: Option<File>,
    /// Whether the `latest` links have already been updated for this run.
    has_linked_latest: Arc<AtomicBool>,
}

/// The state of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RunState {
    /// The run's process is still running.
    Running,
    /// The run has results.
    Finished,
    /// The run aborted for the given reason.
    Aborted(String),
    /// The run's process ended without writing results, because the process was killed or the disk was full.
    Died,
}

impl RunDirectory {
    /// Creates the directory `<root>/<workload>/<time>` for a new run, and points `<root>/current` at it. If another
    /// run already has that timestamp, waits a millisecond and tries again.
    ///
    /// # Errors
    ///
    /// Returns an error if the directory or the link cannot be created.
    pub fn create(root: &Path, workload: &str) -> Result<RunDirectory> {
        let workload_directory = root.join(workload);
        create_in_store(root, &workload_directory)
            .with_context(|| format!("{}", workload_directory.display()))?;
        let mut run = loop {
            let time = ZonedDateTime::now()
                .strftime("%Y%m%dT%H%M%S.%3f%z")
                .to_string();
            let path = workload_directory.join(time);
            match fs::create_dir(&path) {
                Ok(()) => break RunDirectory::open(&path),
                Err(error) if error.kind() == ErrorKind::AlreadyExists => {
                    thread::sleep(Duration::from_millis(1));
                }
                Err(error) => return Err(error).with_context(|| format!("{}", path.display())),
            }
        };
        run.root = Some(root.to_owned());
        let current = root.join("current");
        // If the store was copied from elsewhere, `current` may be a real directory instead of a link. Leave such a
        // directory in place. The method `link_latest` later warns the user about it.
        if !is_copied_link(&current) {
            run.link(&current)?;
        }
        Ok(run)
    }

    /// Creates a run directory at `path`, including any missing parents. The directory may already exist.
    ///
    /// # Errors
    ///
    /// Returns an error if the directory cannot be created.
    pub fn at(path: &Path) -> Result<RunDirectory> {
        fs::create_dir_all(path).with_context(|| format!("{}", path.display()))?;
        Ok(RunDirectory::open(path))
    }

    /// Opens the directory of an existing run.
    pub fn open(path: &Path) -> RunDirectory {
        RunDirectory {
            path: path.to_owned(),
            root: None,
            lock: None,
            has_linked_latest: Arc::default(),
        }
    }

    /// Returns the path of the directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the path of a file in the directory.
    pub fn file(&self, name: &str) -> PathBuf {
        self.path.join(name)
    }

    /// Writes `test.json`, and marks the run as running until `self` is dropped.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be written.
    pub fn begin(&mut self, record: &RunRecord) -> Result<()> {
        let path = self.file(RECORD_FILE);
        let path_text = || format!("{}", path.display());
        let mut file = File::create(&path).with_context(path_text)?;
        // The lock marks the run as running. If locks are unsupported, as on some network file systems, a run in
        // progress is reported as `Died`.
        files::lock(&file);
        let result = writeln!(file, "{:#}", record.to_json());
        self.lock = Some(file);
        result.with_context(path_text)
    }

    /// Returns a stream that writes the operations of a run to `history.edn`. Only this history format is written
    /// during the run, because it is the cheapest to write.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be created.
    pub fn history_stream(&self) -> Result<LineStream<Operation>> {
        LineStream::create(&self.file("history.edn"), Operation::write_edn)
    }

    /// Returns a stream that writes the nodes' reported states to `states.jsonl`.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be created.
    pub fn state_stream(&self) -> Result<LineStream<StateReport>> {
        self.versioned_stream(STATES_FILE, StateReport::header(), StateReport::write_line)
    }

    /// Returns a stream that writes the log lines of nodes to `logs.jsonl`.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be created.
    pub fn node_log_stream(&self) -> Result<LineStream<LogLine>> {
        self.versioned_stream(LOGS_FILE, LogLine::header(), LogLine::write_line)
    }

    /// Returns a stream that writes to the file `name`. `header` identifies the version of the format, and is written
    /// just before the first item.
    fn versioned_stream<T: Send + 'static>(
        &self,
        name: &str,
        header: String,
        write_line: fn(&T, &mut String),
    ) -> Result<LineStream<T>> {
        let header = Cell::new(header + "\n");
        LineStream::create(&self.file(name), move |item: &T, line| {
            *line += &header.take();
            write_line(item, line);
        })
    }

    /// Returns a stream that writes the run's log to `eddy.log`. Also creates `jepsen.log` as a link to that file.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be created.
    pub fn log_stream(&self) -> Result<LineStream<String>> {
        let log = LineStream::create(
            &self.file(EDDY_LOG_FILE),
            |text: &String, line: &mut String| {
                line.push_str(text);
            },
        )?;
        // Ignore errors, because only scripts written for Maelstrom need the link.
        let _ = files::link(EDDY_LOG_FILE.as_ref(), &self.file(MAELSTROM_LOG_FILE));
        Ok(log)
    }

    /// Writes a completed run's history files, and points the store's `latest` links at this run. Returns a warning
    /// for each file that could not be written.
    ///
    /// `history.txt` is always written. `history.edn` is skipped if a [stream](Self::history_stream) already wrote it,
    /// and `history.jsonl` is skipped if the history is [too large](Self::omits_json_history).
    pub fn write_history(&self, history: &History) -> Vec<String> {
        let mut warnings = self.link_latest();
        let mut attempts = vec![self.write_lines("history.txt", history, Operation::write_text)];
        if !self.file("history.edn").exists() {
            attempts.push(self.write_lines("history.edn", history, Operation::write_edn));
        }
        if !self.omits_json_history() {
            attempts.push(self.write_lines(
                "history.jsonl",
                history,
                Operation::write_compact_json,
            ));
        }
        warnings.extend(warnings_for_failed_writes(attempts));
        warnings
    }

    /// Returns whether `history.jsonl` is omitted to save space. That is the case if `history.edn` exceeds 20 MB.
    pub fn omits_json_history(&self) -> bool {
        fs::metadata(self.file("history.edn")).is_ok_and(|file| file.len() > JSON_HISTORY_MAX_BYTES)
    }

    /// Stores the phases after the history, if the run had any.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be written.
    pub fn write_recovery(&self, record: &RecoveryRecord) -> Result<()> {
        if record.is_empty() {
            return Ok(());
        }
        links::replace_atomically(&self.file(RECOVERY_FILE), |path| {
            fs::write(path, record.compress()?)
        })
    }

    fn write(&self, name: &str, text: &str) -> Result<()> {
        links::replace_atomically(&self.file(name), |temp_path| fs::write(temp_path, text))
    }

    fn write_lines(
        &self,
        name: &str,
        history: &History,
        write_line: fn(&Operation, &mut String),
    ) -> Result<()> {
        let path = self.file(name);
        let write = || {
            let mut file = BufWriter::new(File::create(&path)?);
            let mut line = String::new();
            for operation in history.iter() {
                line.clear();
                write_line(operation, &mut line);
                line.push('\n');
                file.write_all(line.as_bytes())?;
            }
            file.flush()
        };
        write().with_context(|| format!("{}", path.display()))
    }
}

/// Creates `directory`, which must be inside the store whose root is `root`. If the store is new, also gives it a
/// `.gitignore`, because runs are large and should not be committed by accident.
///
/// # Errors
///
/// Returns an error if the directory cannot be created.
pub fn create_in_store(root: &Path, directory: &Path) -> std::io::Result<()> {
    let is_new_store = !root.exists();
    fs::create_dir_all(directory)?;
    if is_new_store {
        // Ignore errors, because nothing depends on this file.
        let _ = fs::write(root.join(".gitignore"), "*\n");
    }
    Ok(())
}

/// Returns a warning for each write that failed.
pub fn warnings_for_failed_writes(results: impl IntoIterator<Item = Result<()>>) -> Vec<String> {
    let failures = results.into_iter().filter_map(Result::err);
    failures
        .map(|error| format!("not written: {error:#}"))
        .collect()
}
