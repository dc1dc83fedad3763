//! Console output during a run.

use std::io::{self, IsTerminal};
use std::path::Path;
use std::time::Duration;

use super::as_maelstrom::{self, format_conclusion, timestamp};
use crate::history::{Kind, Operation};
use crate::results::RunResult;
use crate::simulation::Run;
use crate::spec::Verbosity;
use anyhow::Result;
use eddy_harness::cluster::trace::Faults;
use eddy_harness::run::observer::{Event, Observer};
use eddy_harness::run::store::{LineStream, is_copied_link, warnings_for_failed_writes};
use eddy_harness::tools::limits::RUN_LOG_BYTES;
use eddy_harness::tools::progress;
use eddy_harness::tools::screen::Stream;
use eddy_harness::tools::stderr::eprint_line;
use eddy_harness::tools::terminal::escaped;
pub(crate) use eddy_harness::tools::terminal::print;
use eddy_harness::tools::text::counted;
use indicatif::ProgressBar;

/// A history is *large* if it has at least this many entries. Checking and writing a large history takes seconds.
const LARGE_HISTORY_ENTRIES: usize = 200_000;

/// Returns an error message, with advice, for a missing *store* (the directory in which Eddy saves runs).
pub(crate) fn missing_store_message(path: &Path) -> String {
    format!(
        "there is no store at {}: `eddy test` creates ./store when it performs a run; run eddy in the \
         directory where you ran the tests, or name the store with --store DIR",
        path.display()
    )
}

/// Returns a warning if `path` is named `latest` or `current` but is a real directory. In a store, these two names are
/// normally symbolic links to the newest run.
pub(crate) fn stale_link_warning(path: &Path) -> Option<String> {
    is_copied_link(path).then(|| {
        let path = path.display();
        format!("{path} is a directory, not a link, so it may not be the newest run; `eddy list` shows the runs")
    })
}

/// Prints sentences and commands, wrapped if standard output is a terminal.
pub(crate) fn print_fitted(text: &str) {
    print(&Stream::Stdout.fit(text));
}

/// Reports the progress of a run on standard error, as log lines or a progress bar. Also writes the log lines to
/// `eddy.log`.
pub(super) struct Console {
    /// The writer for `eddy.log`, or the error from opening that file. It is `None` once the log is closed.
    log: Option<Result<LineStream<String>>>,
    /// The total size of all log messages so far. This includes messages that were dropped because the log was full.
    logged_bytes: usize,
    bar: Option<ProgressBar>,
    /// The elapsed time that the progress bar currently shows, in seconds.
    shown_elapsed_secs: Option<u64>,
    shows_progress: bool,
    verbosity: Verbosity,
    operation_count: usize,
    not_ok_count: usize,
    faults: Faults,
}

impl Console {
    /// Creates a console that also writes to `log`.
    pub(super) fn new(log: Result<LineStream<String>>, verbosity: Verbosity) -> Console {
        Console {
            log: Some(log),
            logged_bytes: 0,
            bar: None,
            shown_elapsed_secs: None,
            // If Eddy was started under the name `maelstrom`, it imitates Maelstrom's output. It then logs every
            // operation instead of showing a progress bar.
            shows_progress: verbosity != Verbosity::Quiet
                && !as_maelstrom::is_enabled()
                && io::stderr().is_terminal(),
            verbosity,
            operation_count: 0,
            not_ok_count: 0,
            faults: Faults::default(),
        }
    }

    /// Writes a line to the log, and also to the console if the verbosity is `Verbosity::Log`.
    pub(super) fn info(&mut self, text: &str) {
        self.emit("INFO", text, self.verbosity == Verbosity::Log);
    }

    /// Reports that the analysis has begun. `entry_count` is the length of the history.
    pub(super) fn begin_analysis(&mut self, entry_count: usize) {
        self.info("Analyzing...");
        self.show_spinner_if_large("Analyzing", entry_count);
    }

    /// Reports that Eddy has begun to write the run's files. For a large history, this shows a temporary spinner on the
    /// terminal. Nothing is logged, because the log already ends with the verdict, which must remain its last line.
    pub(super) fn begin_writing(&mut self, entry_count: usize) {
        self.show_spinner_if_large("Writing the history and the pages of", entry_count);
    }

    fn show_spinner_if_large(&mut self, activity: &str, entry_count: usize) {
        if self.shows_progress && entry_count >= LARGE_HISTORY_ENTRIES {
            // Each operation has two entries: its invocation and its completion.
            self.show_spinner(format!(
                "{activity} {}",
                counted(entry_count / 2, "operation")
            ));
        }
    }

    /// Shows a spinner for a phase of unknown length.
    fn show_spinner(&mut self, text: String) {
        self.clear_progress();
        let spinner = self.bar.insert(progress::spinner());
        spinner.set_message(text);
    }

    /// Removes the progress bar, so that the verdict can be printed.
    pub(super) fn clear_progress(&mut self) {
        self.bar = None;
    }

    /// Removes the progress bar and closes the log. Returns a list with one warning if the log could not be written,
    /// and an empty list otherwise.
    pub(super) fn finish(&mut self) -> Vec<String> {
        self.clear_progress();
        warnings_for_failed_writes(self.log.take().map(|log| log?.finish()))
    }

    /// Writes a line to the log unless the log is full. Also prints the line if `is_shown` is true.
    fn emit(&mut self, level: &str, text: &str, is_shown: bool) {
        let previous_bytes = self.logged_bytes;
        self.logged_bytes += text.len();
        if !RUN_LOG_BYTES.is_exceeded_by(self.logged_bytes) {
            self.log(level, text);
        } else if !RUN_LOG_BYTES.is_exceeded_by(previous_bytes) {
            self.log(
                "WARN",
                &format!("the log reached its limit of {RUN_LOG_BYTES}; only the results follow"),
            );
        }
        if is_shown {
            self.show(level, text);
        }
    }

    /// Prints a log line on the console.
    fn show(&self, level: &str, text: &str) {
        if as_maelstrom::is_enabled() {
            as_maelstrom::log(level, text);
            return;
        }
        let line = format!("{level} [{}] eddy - {text}", timestamp());
        match &self.bar {
            Some(bar) => bar.suspend(|| eprint_line(line)),
            None => eprint_line(line),
        }
    }

    /// Writes the results and the verdict to the log, or else why the run aborted.
    pub(super) fn log_conclusion(&self, run: &Run) {
        if let Some(reason) = run.results().abort_reason() {
            return self.log("ERROR", reason);
        }
        if let Some(page) = run.page() {
            self.log(
                "INFO",
                &format!("Analysis complete: see {}", page.display()),
            );
        }
        self.log(
            "INFO",
            &format_conclusion(run.results(), &RunResult::of(run)),
        );
    }

    /// Writes a line to the log only.
    fn log(&self, level: &str, text: &str) {
        if let Some(Ok(log)) = &self.log {
            log.push(format!("{} {level}\t{text}", timestamp()));
        }
    }

    fn progress_message(&self, elapsed: Duration, total: Duration) -> String {
        let counts = format!(
            "{}, {} not ok",
            counted(self.operation_count, "operation"),
            self.not_ok_count
        );
        if elapsed + Duration::from_secs(1) >= total {
            return format!("{counts}, waiting for the last ones");
        }
        format!(
            "{counts}, {}",
            escaped(&describe_active_faults(&self.faults))
        )
    }

    fn operation(&mut self, operation: &Operation) {
        if as_maelstrom::is_enabled() {
            let mut line = String::new();
            operation.write_text(&mut line);
            self.info(&line);
        }
        if !operation.is_client() {
            self.faults.observe(operation);
            return;
        }
        match operation.kind {
            Kind::Invoke => self.operation_count += 1,
            Kind::Fail | Kind::Info => self.not_ok_count += 1,
            Kind::Ok => {}
        }
    }

    fn milestone(&mut self, text: &str) {
        self.info(text);
        // The progress bar covers only the main phase, in which clients send requests. If the bar is already shown,
        // this milestone starts a later phase, whose length is unknown. Switch to a spinner.
        if self.bar.is_some() {
            self.show_spinner(text.to_owned());
        }
    }

    /// Prints and logs a warning.
    pub(super) fn warning(&mut self, text: &str) {
        self.emit("WARN", text, self.verbosity != Verbosity::Quiet);
    }

    fn progress(&mut self, elapsed: Duration, total: Duration) {
        // This method is called for every event of a run. Update the bar only once per second.
        let elapsed_secs = Some(elapsed.as_secs());
        if !self.shows_progress || self.shown_elapsed_secs == elapsed_secs {
            return;
        }
        self.shown_elapsed_secs = elapsed_secs;
        let message = self.progress_message(elapsed, total);
        let bar = self
            .bar
            .get_or_insert_with(|| progress::bar(total.as_secs(), "s", false));
        bar.set_position(elapsed.as_secs());
        bar.set_message(message);
    }
}

impl Observer for Console {
    fn observe(&mut self, event: Event<'_>) {
        match event {
            Event::Entry(operation) => self.operation(operation),
            Event::Milestone(text) => self.milestone(text),
            Event::Warning(text) => self.warning(text),
            Event::Progress { elapsed, total } => self.progress(elapsed, total),
            _ => {}
        }
    }
}

/// Returns a short description of the active faults.
fn describe_active_faults(faults: &Faults) -> String {
    let mut names: Vec<&str> = faults.in_force().map(|fault| &*fault.name).collect();
    names.dedup();
    if names.is_empty() {
        "no fault".to_owned()
    } else {
        format!("faults: {}", names.join(", "))
    }
}
