//! Writes the files of a checked run. A file that cannot be written does not stop the others, and adds a line to the
//! run's [problems](Run::problems).

use std::path::{Path, PathBuf};
use std::{fs, thread};

use anyhow::{Result, bail};

use super::{BYTES_KEY, Run};
use crate::cluster::host::file_names;
use crate::cluster::trace::Log;
use crate::run::store::{MESSAGES_FILE, RunDirectory, RunRecord, warnings_for_failed_writes};

/// The first page of a report.
const PAGE_FILE: &str = "index.html";

/// A function that renders the HTML report of a run into a directory, and returns a warning for each page that it could
/// not write. It records in the run's results whether it succeeded. The last argument names files that are still being
/// written, to which the pages link anyway.
///
/// The rendering code is in the `eddy` crate, so that tests which need only this crate do not have to compile it.
pub type DrawPages = fn(&Path, &mut Run, &[&str]) -> Vec<String>;

impl Run {
    /// Writes the run's metadata, history and results to a new directory under `root`, and returns the path of its
    /// `results.json`. The messages are included if they were
    /// [recorded](crate::search::simulation::Simulation::record_all_messages). This method does not render the HTML
    /// report. For that, use `eddy::write_report`, or run `eddy analyze --report` later.
    ///
    /// # Errors
    ///
    /// Returns an error if the directory cannot be created, or if a file in it cannot be written.
    pub fn write_report(&self, root: &Path) -> Result<PathBuf> {
        self.store(root, self.metadata(None), None)
    }
}

#[doc(hidden)]
impl Run {
    /// Returns the run's record, or else creates one. `command` is the command line that replays the run.
    pub fn metadata(&self, command: Option<&str>) -> RunRecord {
        let start = &self.start;
        self.record().cloned().unwrap_or_else(|| RunRecord {
            description: format!("seed {}: {}", start.seed, start.description),
            command: command.map(str::to_owned),
            ..RunRecord::new(self.workload(), &start.settings, start.seed)
        })
    }

    /// Stores a run that was kept in memory in a new directory under `root`, with a report if `draw_pages` is given.
    /// Returns the path of `index.html`, or of `results.json` if there is no report.
    ///
    /// # Errors
    ///
    /// Returns an error if the directory cannot be created, or if a file in it cannot be written.
    pub fn store(
        &self,
        root: &Path,
        record: RunRecord,
        draw_pages: Option<DrawPages>,
    ) -> Result<PathBuf> {
        let mut directory = RunDirectory::create(root, self.workload())?;
        directory.begin(&record)?;
        let mut run = self.clone();
        run.start = run.start.with_record(record);
        run.write_trace(&directory)?;
        directory.write_stacks(&run.stacks)?;
        run.explain(None);
        run.store_report(&directory, draw_pages);
        run.store_results(&directory);
        if let Some(problem) = run.problems.first() {
            bail!("{problem}");
        }
        Ok(run.page.unwrap_or_else(|| directory.file("results.json")))
    }

    /// Writes the messages, states and log lines, as an observer does while a run is in progress.
    fn write_trace(&mut self, directory: &RunDirectory) -> Result<()> {
        let trace = self.load_trace();
        if let Some(log) = self.message_log() {
            fs::write(directory.file(MESSAGES_FILE), &*log)?;
        }
        directory.write_recovery(&trace.recovery)?;
        if !trace.states.reports.is_empty() {
            directory
                .state_stream()?
                .push_all_and_finish(&trace.states.reports)?;
        }
        if !trace.log.lines.is_empty() {
            directory
                .node_log_stream()?
                .push_all_and_finish(&trace.log.lines)?;
            write_node_logs(directory, &self.start.settings.nodes, &trace.log)?;
        }
        Ok(())
    }

    /// Notes that the report is about to be written to `directory`, so that the results can name it already.
    pub fn expect_report(&mut self, directory: &RunDirectory) {
        self.page = Some(directory.file(PAGE_FILE));
    }

    /// Writes the report. `pending_files` are as for [`DrawPages`].
    pub fn draw(
        &mut self,
        directory: &RunDirectory,
        draw_pages: DrawPages,
        pending_files: &[&str],
    ) {
        let problems = draw_pages(directory.path(), self, pending_files);
        self.problems.extend(problems);
        self.page = Some(directory.file(PAGE_FILE)).filter(|page| page.is_file());
    }

    /// Writes the history in all of its formats, and the report if `draw_pages` is given. Both are slow for a large run, so
    /// they are written concurrently.
    pub fn store_report(&mut self, directory: &RunDirectory, draw_pages: Option<DrawPages>) {
        let outcome = self.outcome.clone();
        let history = &outcome.history;
        let mut history_files = vec!["history.edn", "history.txt"];
        if !directory.omits_json_history() {
            history_files.push("history.jsonl");
        }
        let problems = match draw_pages {
            Some(draw_pages) => thread::scope(|scope| {
                let history_writer = scope.spawn(|| directory.write_history(history));
                self.draw(directory, draw_pages, &history_files);
                history_writer
                    .join()
                    .expect("writing a history does not panic")
            }),
            None => directory.write_history(history),
        };
        self.problems.extend(problems);
    }

    /// Writes `results.json` and `results.edn`, which say whether the report was written. As in Maelstrom, a run that
    /// aborted has no `results.edn`. It has `failure.txt` instead.
    pub fn store_results(&mut self, directory: &RunDirectory) {
        let mut json = self.to_json();
        // A comparison then need not read the messages again. After a write error, they may be incomplete.
        if self.problems.is_empty()
            && let Some(messages) = self
                .trace
                .as_ref()
                .and_then(|trace| trace.messages.as_ref())
        {
            json[BYTES_KEY] = messages
                .server_bytes_per_op(self.outcome.operations())
                .into();
        }
        let writes = [
            match self.results.abort_reason() {
                Some(reason) => directory.write_failure(reason),
                None => directory.write_results_edn(&self.results),
            },
            directory.write_results_json(&json),
        ];
        for problem in warnings_for_failed_writes(writes) {
            // The results are written more than once.
            if !self.problems.contains(&problem) {
                self.problems.push(problem);
            }
        }
    }
}

/// Writes the lines of each node to a file of its own, as a host does.
fn write_node_logs(directory: &RunDirectory, nodes: &[String], log: &Log) -> Result<()> {
    let logs = directory.file("node-logs");
    fs::create_dir_all(&logs)?;
    for (node, file_name) in nodes.iter().zip(file_names(nodes)) {
        let lines = log.lines.iter().filter(|line| *line.node == **node);
        let text: String = lines.flat_map(|line| [&line.text, "\n"]).collect();
        fs::write(logs.join(file_name + ".log"), text)?;
    }
    Ok(())
}
