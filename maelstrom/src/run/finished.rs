//! Explains the verdict of a run and writes the run's output files.

use std::path::PathBuf;
use std::thread;

use super::console::Console;
use crate::check::{Results, Verdict};
use crate::history::History;
use crate::net::Journal;
use crate::report::{self, MessageTable, RunDirectory, RunRecord, RunSummary};
use eddy_bench::explanation::Replay;
use eddy_bench::host::Interrupts;
use eddy_bench::phases::Recovery;
use eddy_bench::warning::{Warning, WarningKind};

/// If an interrupted run has more messages than this and shows no anomaly, its report omits the messages. Reading and
/// rendering 100,000 messages takes about half a second, and a node that floods the network can send twenty times that
/// number.
const MAX_MESSAGES_AFTER_INTERRUPT: u64 = 100_000;

/// The history, the verdict and the other results of a run that has ended.
pub struct FinishedRun {
    /// The results of the checkers.
    pub results: Results,
    /// The history of client operations.
    pub history: History,
    /// The parameters of the run.
    pub record: RunRecord,
    /// The warnings, which are independent of the verdict.
    pub warnings: Vec<Warning>,
    /// Whether and how the cluster recovered after the run, or `None` if recovery was not checked.
    pub recovery: Option<Recovery>,
    /// An error message for each file that could not be written.
    pub write_errors: Vec<String>,
    /// The directory of the run.
    pub directory: PathBuf,
    /// Whether the user ended the run early. The verdict is then `Invalid` if the partial history proves an anomaly,
    /// and `Unknown` otherwise.
    pub is_interrupted: bool,
    /// Whether the user passed `--deny-warnings`, which treats warnings as failures.
    pub denies_warnings: bool,
    /// Whether the report pages have yet to be written.
    pub(super) is_report_pending: bool,
}

impl FinishedRun {
    /// Returns the path of the run's HTML report, or `None` if the report could not be written.
    pub fn page(&self) -> Option<PathBuf> {
        let page = self.directory.join("index.html");
        (self.is_report_pending || page.is_file()).then_some(page)
    }

    /// Returns the content of `results.json`.
    pub fn to_json(&self) -> serde_json::Value {
        self.summary()
            .results_json(&self.results, Some(&self.record), self.page().as_deref())
    }

    pub(super) fn summary(&self) -> RunSummary<'_> {
        RunSummary {
            warnings: &self.warnings,
            ..RunSummary::of(&self.record, &self.history)
        }
    }

    /// Writes the result files, and records any errors in `write_errors`.
    fn write_results(&mut self, directory: &RunDirectory) {
        let json = self.to_json();
        let write_errors = directory.write_results(&self.results, &json);
        self.write_errors.extend(write_errors);
    }
}

/// A run that has been checked, but whose files have not all been written. `write_files` completes the files and
/// returns the `FinishedRun`.
///
/// The remaining files are the report pages and the non-EDN copies of the history. They come last because they are slow
/// to write for a large run.
pub struct CheckedRun {
    pub(super) finished: FinishedRun,
    pub(super) directory: RunDirectory,
    pub(super) journal: Journal,
    /// The messages of the run, if they have already been read from the message log.
    pub(super) messages: Option<MessageTable>,
    pub(super) interrupts: Interrupts,
    pub(super) console: Console,
}

impl CheckedRun {
    /// Returns the run's results, including the verdict.
    pub fn finished_run(&self) -> &FinishedRun {
        &self.finished
    }

    /// Looks for the cause of an anomaly by replaying a simulated run with modified faults. Does nothing if the run has
    /// no anomaly or has turned out to be nondeterministic.
    pub fn find_cause_by_replay(&mut self, replay: Replay<'_>) {
        let FinishedRun {
            results,
            history,
            warnings,
            ..
        } = &mut self.finished;
        let is_nondeterministic = warnings
            .iter()
            .any(|warning| warning.kind == WarningKind::ReplayDiffers);
        if results.workload().verdict() != Verdict::Invalid || is_nondeterministic {
            return;
        }
        // Because its `results` argument is `None`, this call only reads the messages.
        let (messages, _) =
            report::explain_first_anomaly(self.directory.path(), history, None, None);
        if let Some(messages) = messages.filter(|table| !table.is_truncated()) {
            self.console.info("Looking for the cause");
            results.explain_by_replay(history, &messages, replay);
        }
    }

    /// Writes the results, the log and the `latest` links. Scripts expect these files to exist once the verdict has
    /// been printed. If the verdict is not `Valid`, this method first searches the run's messages for the cause.
    pub fn explain_and_write_results(&mut self) {
        let skips_messages = self.should_skip_messages();
        let CheckedRun {
            finished,
            directory,
            journal,
            messages,
            ..
        } = self;
        if finished.results.verdict() != Verdict::Valid && !skips_messages {
            let results = Some(&mut finished.results);
            let (message_table, read_errors) = report::explain_first_anomaly(
                directory.path(),
                &finished.history,
                Some(journal),
                results,
            );
            *messages = message_table;
            finished.write_errors.extend(read_errors);
        }
        // The graphs and the timeline have not been written yet, so there are no errors to record for them.
        report::record_report_status(&mut finished.results, None, None, None);
        let console = &mut self.console;
        self.interrupts.run_uninterrupted(|| {
            finished.write_results(directory);
            let page = directory.file("index.html");
            console.log(
                "INFO",
                &format!("Analysis complete: see {}", page.display()),
            );
            console.log_conclusion(&finished.results);
            finished.write_errors.extend(console.finish());
            finished.write_errors.extend(directory.link_latest());
        });
    }

    /// Returns whether the report should omit the messages. That is the case if the run was interrupted, shows no
    /// anomaly, and has too many messages to read quickly.
    fn should_skip_messages(&self) -> bool {
        self.finished.is_interrupted
            && self.finished.results.verdict() == Verdict::Unknown
            && self.journal.all().sent > MAX_MESSAGES_AFTER_INTERRUPT
    }

    /// Writes the remaining files, using two threads.
    pub fn write_files(self) -> FinishedRun {
        let skips_messages = self.should_skip_messages();
        let CheckedRun {
            mut finished,
            directory,
            journal,
            messages,
            interrupts,
            mut console,
        } = self;
        console.begin_writing(finished.history.len());
        let (history, results) = (&finished.history, &mut finished.results);
        let summary = RunSummary {
            journal: Some(&journal),
            warnings: &finished.warnings,
            ..RunSummary::of(&finished.record, history)
        };
        let mut history_files = vec!["history.txt"];
        history_files.extend((!directory.omits_json_history()).then_some("history.jsonl"));
        let write_errors = thread::scope(|scope| {
            let history_writer = scope.spawn(|| directory.write_history(history));
            let (messages, mut write_errors) = match messages {
                Some(_) => (messages, Vec::new()),
                None if skips_messages => {
                    let path = directory.path().display();
                    let note = format!(
                        "messages.html was skipped to end sooner; write it with: eddy analyze {path} --report {path}"
                    );
                    (None, vec![note])
                }
                None => {
                    // Because its `results` argument is `None`, this call only reads the messages.
                    report::explain_first_anomaly(directory.path(), history, Some(&journal), None)
                }
            };
            write_errors.extend(report::write_pages(
                directory.path(),
                &summary,
                messages.as_ref(),
                Some(results),
                &history_files,
            ));
            write_errors.extend(
                history_writer
                    .join()
                    .expect("writing a history does not panic"),
            );
            write_errors
        });
        finished.write_errors.extend(write_errors);
        finished.is_report_pending = false;
        interrupts.run_uninterrupted(|| finished.write_results(&directory));
        console.clear_progress();
        finished
    }
}
