//! Writes the reports of a run.
//!
//! Eddy saves runs in a directory called the *store*. Each run has its own subdirectory there, a [`RunDirectory`],
//! which holds the run's history, messages and results. This module adds the following *reports* to that subdirectory:
//!
//! | file | contents |
//! |---|---|
//! | `index.html` | the verdict and its explanation, the metrics, the plots, and links to all other files |
//! | `messages.html` | the *player*, which animates every message |
//! | `messages.svg` | the first messages, as a Lamport diagram |
//! | `timeline.html` | the operations of each process, over time |
//! | `anomalies.html` | the meaning of each anomaly, with an example |
//! | `latency-raw.svg`, `latency-quantiles.svg` | latencies of operations |
//! | `rate.svg` | completions per second |
//!
//! The pages work offline and need only a browser.

pub mod anomalies;
mod browse;
mod charts;
mod compare;
mod contradictions;
mod details;
mod distribution;
mod explanation;
mod index;
mod lamport;
mod latency;
mod links;
mod maelstrom;
mod messages;
pub(crate) mod modules;
pub(crate) mod page;
mod plot;
mod rate;
mod runs;
mod timeline;

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::BufReader;
use std::path::Path;
use std::thread;

use anyhow::{Context, Result};

pub use browse::StoreBrowser;
pub(crate) use browse::percent_decode;
pub use compare::Comparison;
use eddy_bench::explanation::{Explanation, paths};
pub use eddy_bench::store::{
    LineStream, MESSAGES_FILE, RunDirectory, RunRecord, RunState, RunSummary,
};
use eddy_bench::trace::{FaultInterval, fault_intervals};
pub use eddy_bench::trace::{MessageRow, MessageTable};
use eddy_inspect::recording::Recording;
use eddy_inspect::traffic::{NET_JOURNAL, read_net_journal};
pub use maelstrom::write_maelstrom_report;
pub(crate) use messages::render_player_page;
pub use runs::find_runs;

use self::latency::Timings;
use self::links::Links;
use crate::check::Results;
use crate::edn::Value;
use crate::history::History;
use crate::net::Journal;

/// The data from which all pages of a run are rendered.
struct PageInputs<'a> {
    summary: &'a RunSummary<'a>,
    faults: Vec<FaultInterval>,
    links: Links<'a>,
    /// The history indexes of the anomalous operations, most important first.
    anomalies: Vec<usize>,
}

/// Saves a run and its reports in a new subdirectory of `root`, as `eddy test` does. Returns the path of the run's
/// `index.html`.
///
/// # Errors
///
/// Returns an error if the directory cannot be created or a file cannot be written.
pub fn write_report(run: &crate::simulation::Run, root: &Path) -> Result<std::path::PathBuf> {
    run.store(root, &run.metadata(None), Some(write))
}

/// Writes all reports of a run into a directory, and records in `results` whether each report was written. Returns a
/// warning for each report that could not be written.
pub fn write(
    directory: &Path,
    summary: &RunSummary<'_>,
    mut results: Option<&mut Results>,
) -> Vec<String> {
    let (messages, mut warnings) = explain_first_anomaly(
        directory,
        summary.history,
        summary.journal,
        results.as_deref_mut(),
    );
    warnings.extend(write_pages(
        directory,
        summary,
        messages.as_ref(),
        results,
        &[],
    ));
    warnings
}

/// Writes the pages and plots of a run, and returns a warning for each problem. Call [`explain_first_anomaly`] before
/// this function, or use [`write`], which calls both.
///
/// `pending_files` names files that the caller is still writing. The pages link to those files even if they do not
/// exist yet.
pub fn write_pages(
    directory: &Path,
    summary: &RunSummary<'_>,
    messages: Option<&MessageTable>,
    mut results: Option<&mut Results>,
    pending_files: &[&str],
) -> Vec<String> {
    let mut warnings = Vec::new();
    // `NET_JOURNAL` is the directory in which Maelstrom records messages, so it exists only if Maelstrom ran the test.
    // In that case, Maelstrom has already written the results and the files that describe each anomaly in detail.
    let is_maelstrom_run = directory.join(NET_JOURNAL).is_dir();
    let links = Links::new(summary.history, messages);
    let all_contradictions = results
        .as_deref()
        .map_or_else(Vec::new, contradictions::from_results);
    let explanation = results.as_deref().and_then(Results::diagnosis);
    let anomalies = results.as_deref().map(anomalous_operations);
    let inputs = PageInputs {
        summary,
        faults: fault_intervals(summary.history),
        links,
        anomalies: anomalies.unwrap_or_default(),
    };
    let states = RunDirectory::open(directory)
        .states()
        .unwrap_or_else(|error| {
            warnings.push(format!("the nodes' states cannot be read: {error:#}"));
            Default::default()
        });
    let log = RunDirectory::open(directory)
        .node_log()
        .unwrap_or_else(|error| {
            warnings.push(format!("the nodes' logs cannot be read: {error:#}"));
            Default::default()
        });
    let write_file = |name: &str, text: &str| {
        let path = directory.join(name);
        fs::write(&path, text).with_context(|| format!("{}", path.display()))
    };
    let (history, faults, links) = (summary.history, &inputs.faults, &inputs.links);
    // For a large run, the timeline, the plots and the player (`messages.html`) each take seconds to render, so split
    // the work between two threads.
    let (timeline_result, player_result, plots) = thread::scope(|scope| {
        let (workload, anomalies) = (summary.workload, &inputs.anomalies);
        let operations_thread = scope.spawn(|| {
            let timeline = timeline::render_page(workload, history, faults, anomalies, links);
            let write_result = write_file("timeline.html", &timeline);
            // Free the timeline, so that the plots can reuse its memory.
            drop(timeline);
            let timings = Timings::from_history(history);
            let plots = [
                latency::draw_each_latency,
                latency::draw_quantiles,
                rate::draw_rate,
            ];
            (write_result, plots.map(|plot| plot(&timings, faults)))
        });
        let player = messages.map(|table| {
            let recording =
                Recording::new(workload, history, table, explanation, &all_contradictions)
                    .with_states(&states)
                    .with_log(&log, nodes_with_logs(directory));
            write_file(
                "messages.html",
                &messages::render_page(workload, &recording),
            )
        });
        let (timeline_result, plots) = operations_thread.join().expect("drawing does not panic");
        (timeline_result, player.unwrap_or(Ok(())), plots)
    });
    let mut warn_on_error = |write_result| warn_on_write_error(&mut warnings, write_result);
    let timeline_error = warn_on_error(timeline_result);
    warn_on_error(player_result);
    if let Some(table) = messages {
        warn_on_error(write_file("messages.svg", &lamport::draw_diagram(table)));
    }
    let raw_latency_error = warn_on_error(write_file("latency-raw.svg", &plots[0]));
    let quantiles_error = warn_on_error(write_file("latency-quantiles.svg", &plots[1]));
    let rate_error = warn_on_error(write_file("rate.svg", &plots[2]));
    warn_on_error(write_file(
        "anomalies.html",
        &anomalies::render_page(links.has_messages()),
    ));
    if let Some(results) = results.as_deref_mut() {
        record_report_status(
            results,
            raw_latency_error.or(quantiles_error),
            rate_error,
            timeline_error,
        );
        if !is_maelstrom_run {
            warn_on_write_error(&mut warnings, details::write(directory, history, results));
        }
    }
    let index_result = file_names(directory).and_then(|mut files| {
        files.extend(pending_files.iter().map(|&name| name.to_owned()));
        files.sort_unstable();
        files.dedup();
        if results.is_some() && !is_maelstrom_run {
            // Link to `results.edn` and `results.json`, although they do not exist yet. They are written last, because
            // they record whether the reports were written.
            files.extend(["results.edn", "results.json"].map(str::to_owned));
        }
        let page = index::render_page(&inputs, &plots, results.as_deref(), &files);
        write_file("index.html", &page)
    });
    warn_on_write_error(&mut warnings, index_result);
    warnings
}

/// Explains a run's first anomaly, and adds the explanation to `results`. The explanation uses the recorded messages,
/// node states and node logs. The messages are read from `directory`. If no messages are stored there, they are taken
/// from `journal`, an in-memory message log.
///
/// Returns the messages if they are available, and a warning if reading them failed.
pub fn explain_first_anomaly(
    directory: &Path,
    history: &History,
    journal: Option<&Journal>,
    results: Option<&mut Results>,
) -> (Option<MessageTable>, Vec<String>) {
    let mut warnings = Vec::new();
    let messages = match read_messages(directory, history) {
        Ok(messages) => messages.or_else(|| journal.map(MessageTable::of_journal)),
        Err(error) => {
            warnings.push(format!("the messages cannot be read: {error:#}"));
            None
        }
    };
    if let Some(results) = results {
        // Use the message log only if it is complete. A truncated log cannot support a claim such as "the value was
        // never sent again".
        let complete_log = messages.as_ref().filter(|table| !table.is_truncated());
        results.explain(history, complete_log);
        // Add the nodes' states and log lines to the explanation. Ignore read errors here, because `write_pages`
        // reports them.
        results.show_states(&RunDirectory::open(directory).states().unwrap_or_default());
        let log = RunDirectory::open(directory).node_log();
        results.quote_log(history, &log.unwrap_or_default());
        // If the explanation names a cause, also describe the path that each affected value took through the cluster. A
        // missing cause means that Eddy could not trace the values, or that rerunning the test disproved the suspected
        // cause. In both cases, the paths would not help.
        let has_cause = results
            .diagnosis()
            .is_some_and(|main_explanation| main_explanation.cause_name.is_some());
        if let Some(table) = complete_log.filter(|_| has_cause) {
            let values = results.workload().values_to_trace();
            for path_description in paths(history, table, &values) {
                results.explain_further(Some(path_description));
            }
        }
    }
    (messages, warnings)
}

/// Reads the messages that Eddy or Maelstrom stored in a run's directory. `history` must be the history of the same
/// run. Returns `None` if the run stored no messages.
///
/// # Errors
///
/// Returns an error if the messages cannot be read or parsed.
pub fn read_messages(directory: &Path, history: &History) -> Result<Option<MessageTable>> {
    let (log, maelstrom_journal) = (directory.join(MESSAGES_FILE), directory.join(NET_JOURNAL));
    if log.is_file() {
        read_message_log(&log).map(Some)
    } else if maelstrom_journal.is_dir() {
        let record = RunDirectory::open(directory).record()?;
        let has_partitions = record.is_some_and(|record| !record.faults.is_empty());
        read_net_journal(&maelstrom_journal, history, has_partitions).map(Some)
    } else {
        Ok(None)
    }
}

/// Reads a message log.
///
/// # Errors
///
/// Returns an error if the log cannot be read or a line is malformed.
pub fn read_message_log(log: &Path) -> Result<MessageTable> {
    let result = File::open(log).map_err(Into::into);
    let result = result.and_then(|file| MessageTable::read(BufReader::new(file)));
    result.with_context(|| format!("{}", log.display()))
}

/// Returns the names of the nodes whose logs are in the directory.
fn nodes_with_logs(directory: &Path) -> Vec<String> {
    let files = file_names(&directory.join("node-logs")).unwrap_or_default();
    let names = files.iter().filter_map(|file| file.strip_suffix(".log"));
    names.map(str::to_owned).collect()
}

/// Returns the history indexes of the operations that are involved in anomalies, most important first.
///
/// The list starts with the operations in the explanation. They are in reverse order, because the explanation's last
/// operation is the one that exposes the anomaly. The operations in the checker's findings follow.
fn anomalous_operations(results: &Results) -> Vec<usize> {
    let cited_operations = results.diagnosis().map(Explanation::operations);
    let cited_operations = cited_operations
        .into_iter()
        .flat_map(|cited_operations| cited_operations.into_iter().rev());
    let findings = results.findings().into_iter();
    let mut seen = BTreeSet::new();
    let cited_operations = cited_operations.chain(findings.flat_map(|finding| finding.operations));
    let cited_operations = cited_operations.filter(|&index| seen.insert(index));
    cited_operations.take(MAX_ANOMALOUS_OPERATIONS).collect()
}

/// The maximum number of operations that pages mark as anomalous.
const MAX_ANOMALOUS_OPERATIONS: usize = 1000;

/// If `write_result` is an error, adds a warning and returns the error message.
fn warn_on_write_error(warnings: &mut Vec<String>, write_result: Result<()>) -> Option<String> {
    let message = format!("{:#}", write_result.err()?);
    warnings.push(format!("a report is missing: {message}"));
    Some(message)
}

/// Adds the `perf` and `timeline` entries to the results, as Maelstrom does. Each `*_error` argument says why the
/// corresponding report could not be written, or is `None` if it was written. A missing report does not make the run
/// invalid.
pub fn record_report_status(
    results: &mut Results,
    latency_error: Option<String>,
    rate_error: Option<String>,
    timeline_error: Option<String>,
) {
    let entry = |message: Option<String>| {
        let error = message.map(|message| ("error", message.into()));
        Value::map([("valid?", true.into())].into_iter().chain(error))
    };
    let perf = [
        ("latency-graph", entry(latency_error)),
        ("rate-graph", entry(rate_error)),
        ("valid?", true.into()),
    ];
    results.attach("perf", Value::map(perf));
    results.attach("timeline", entry(timeline_error));
}

fn file_names(directory: &Path) -> Result<Vec<String>> {
    let entries = fs::read_dir(directory).with_context(|| format!("{}", directory.display()))?;
    let mut names = Vec::new();
    for entry in entries {
        names.push(entry?.file_name().to_string_lossy().into_owned());
    }
    names.sort_unstable();
    Ok(names)
}
