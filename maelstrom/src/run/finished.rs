//! Explains the verdict of a run and writes the run's output files.

use std::path::PathBuf;

use super::console::Console;
use crate::check::{Results, Verdict};
use crate::history::History;
use crate::net::Journal;
use crate::report::{self, MessageTable, RunDirectory, RunRecord, RunSummary};
use crate::session::Monitor;
use crate::spec::own_program_name;
use crate::workload::AnyWorkload;
use eddy_harness::evaluation::{DrawPages, RunTrace, RunWriter};
use eddy_harness::explanation::Replayer;
use eddy_harness::host::{CancelReason, Cancellation, Interrupts};
use eddy_harness::phases::Recovery;
use eddy_harness::stacks::Stacks;
use eddy_harness::warning::Warning;

/// After a signal, the explanation and the report of a run with more messages than this are left out. Reading and
/// rendering 100,000 messages takes about half a second, and a node that floods the network can send twenty times that
/// number.
const MAX_MESSAGES_AFTER_INTERRUPT: u64 = 100_000;

/// The history, the verdict and the other results of a run that has ended.
pub struct FinishedRun {
    /// The workload that the run tested.
    pub workload: AnyWorkload,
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
    /// Where the nodes waited at the end, if the run failed.
    pub stacks: Stacks,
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
    /// The messages that the report has read from the message log, if all files were written.
    pub(super) messages: Option<MessageTable>,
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
            ..RunSummary::of(&*self.workload, &self.record, &self.history)
        }
    }

    /// Writes the result files, and records any errors in `write_errors`.
    fn write_results(&mut self, directory: &RunDirectory) {
        let write_errors = self.try_write_results(directory);
        self.write_errors.extend(write_errors);
    }

    fn try_write_results(&self, directory: &RunDirectory) -> Vec<String> {
        let writer = RunWriter {
            directory,
            run: &self.summary(),
            record: Some(&self.record),
            // The results name the report only if it exists or is still to come.
            draw_pages: self.page().map(|_| report::write_pages as DrawPages),
        };
        writer.write_results(&self.results)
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
    /// The trace of the run, if it has already been read to explain a failure.
    pub(super) trace: Option<RunTrace>,
    pub(super) interrupts: Interrupts,
    pub(super) cancellation: Cancellation,
    pub(super) monitor: Monitor,
    pub(super) console: Console,
}

impl CheckedRun {
    /// Returns the run's results, including the verdict.
    pub fn finished_run(&self) -> &FinishedRun {
        &self.finished
    }

    /// Explains the verdict or the stall. `replay` replays a simulated run with modified faults, which tests the suspected
    /// causes of an anomaly. Those tests count only if `verify_replay` then finds no difference in a plain replay. It comes
    /// last, because the program's files can change at any time.
    pub(super) fn explain(
        &mut self,
        replay: Option<Replayer<'_>>,
        verify_replay: impl FnOnce(&RunDirectory, &mut Console) -> Option<Warning>,
    ) {
        if self.should_skip_messages() {
            return;
        }
        let FinishedRun {
            workload,
            results,
            history,
            record,
            warnings,
            write_errors,
            ..
        } = &mut self.finished;
        let run = RunSummary {
            journal: Some(&self.journal),
            warnings,
            ..RunSummary::of(&**workload, record, history)
        };
        let trace = report::read_trace(self.directory.path(), &run, write_errors);
        let mut tested_results = None;
        if let Some(replay) = replay
            && results.has_workload_anomaly()
            && trace.complete_messages().is_some()
        {
            self.console.info("Looking for the cause");
            trace.test_causes_with(&run, tested_results.insert(results.clone()), replay);
        }
        let difference = verify_replay(&self.directory, &mut self.console);
        // A replay that was canceled refutes nothing.
        if let Some(tested_results) = tested_results
            && difference.is_none()
            && self.cancellation.check().is_ok()
        {
            *results = tested_results;
        }
        trace.explain_with_paths(&run, results);
        warnings.extend(difference);
        self.trace = Some(trace);
    }

    /// Stores an invalid verdict at once, so that it survives if the user quits during the explanation.
    pub(super) fn write_unexplained_failure(&self) {
        if self.finished.results.verdict() == Verdict::Invalid {
            // `write_verdict` writes the same files, and reports the errors.
            self.interrupts
                .run_uninterrupted(|| self.finished.try_write_results(&self.directory));
        }
    }

    /// Writes the results, the log and the `latest` links. Scripts expect these files to exist once the verdict has
    /// been printed.
    pub(super) fn write_verdict(&mut self) {
        let CheckedRun {
            finished,
            directory,
            console,
            ..
        } = self;
        // The graphs and the timeline have not been written yet, so there are no errors to record for them.
        report::record_report_status(&mut finished.results, None, None, None);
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

    /// Returns whether the report should omit the messages. That is the case after a signal, if the run has too
    /// many messages to read quickly.
    fn should_skip_messages(&self) -> bool {
        self.cancellation.reason() == Some(CancelReason::Signal)
            && self.journal.all().sent > MAX_MESSAGES_AFTER_INTERRUPT
    }

    /// Writes the remaining files.
    pub fn write_files(self) -> FinishedRun {
        let skips_messages = self.should_skip_messages();
        let CheckedRun {
            mut finished,
            directory,
            journal,
            trace,
            interrupts,
            mut console,
            monitor,
            ..
        } = self;
        monitor.begin("writing the report");
        console.begin_writing(finished.history.len());
        let run = RunSummary {
            journal: Some(&journal),
            warnings: &finished.warnings,
            ..RunSummary::of(&*finished.workload, &finished.record, &finished.history)
        };
        let writer = RunWriter {
            directory: &directory,
            run: &run,
            record: Some(&finished.record),
            draw_pages: Some(report::write_pages),
        };
        let read_trace = |problems: &mut Vec<String>| match trace {
            Some(trace) => trace,
            None if skips_messages => {
                let path = directory.path().display();
                problems.push(format!(
                    "messages.html was skipped to end sooner; write it with: {} analyze {path} --report {path}",
                    own_program_name()
                ));
                RunTrace::read(&directory, Ok(None), None, problems)
            }
            None => report::read_trace(directory.path(), &run, problems),
        };
        let (trace, write_errors) =
            writer.write_history_and_report_keeping_trace(read_trace, &mut finished.results);
        finished.write_errors.extend(write_errors);
        finished.messages = trace.messages.filter(|_| finished.write_errors.is_empty());
        finished.is_report_pending = false;
        interrupts.run_uninterrupted(|| finished.write_results(&directory));
        console.clear_progress();
        finished
    }
}
