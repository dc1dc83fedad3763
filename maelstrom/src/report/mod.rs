//! Writes the reports of a run.
//!
//! Eddy saves runs in a directory called the *store*. Each run has its own subdirectory there, a [`RunDirectory`],
//! which holds the run's history, messages and results. This module adds the following *reports* to that subdirectory:
//!
//! | file | contents |
//! |---|---|
//! | `index.html` | whether the test is solved, the verdict and its explanation, the metrics, the plots, and links to all other files |
//! | `messages.html` | the *player*, which animates every message |
//! | `messages.svg` | the first messages, as a Lamport diagram |
//! | `timeline.html` | the operations of each process, over time |
//! | `anomalies.html` | the meaning of each anomaly, with an example |
//! | `latency-raw.svg`, `latency-quantiles.svg` | latencies of operations |
//! | `rate.svg` | completions per second |
//!
//! The pages work offline and need only a browser.

pub(crate) mod anomalies;
mod browse;
mod builds;
mod charts;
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
pub(crate) mod plot;
mod rate;
mod timeline;

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::thread;

use anyhow::{Context, Result};

pub(crate) use browse::StoreBrowser;
pub(crate) use browse::percent_decode;
pub(crate) use builds::{
    BuildComparison, Details, NamedRun, find_run_by_name, is_solution_name, similar_runs,
};
use eddy_harness::analysis::explanation::Explanation;
use eddy_harness::cluster::trace::{FaultInterval, Phase, fault_intervals};
use eddy_harness::run::store::{NET_JOURNAL, RunDirectory};
use eddy_inspect::drawing::Layout;
use eddy_inspect::recording::Recording;
pub(crate) use index::update_answer;
pub(crate) use maelstrom::write_maelstrom_report;
pub(crate) use messages::render_player_page;

use self::latency::Timings;
use self::links::Links;
use self::plot::Plot;
use crate::check::Results;
use crate::edn::Value;
use crate::history::History;
use crate::simulation::Run;
use eddy_harness::analysis::run::RunTrace;

/// The data from which all pages of a run are rendered.
struct PageInputs<'a> {
    run: &'a Run,
    faults: Vec<FaultInterval>,
    /// The phases after the history.
    phases: &'a [Phase],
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
pub fn write_report(run: &Run, root: &Path) -> Result<std::path::PathBuf> {
    run.store(root, run.metadata(None), Some(write_pages))
}

/// Writes the pages and plots of a run that has been explained, records in its results whether each was written, and returns
/// a warning for each problem.
///
/// `pending_files` names files that the caller is still writing. The pages link to those files even if they do not
/// exist yet.
pub fn write_pages(directory: &Path, run: &mut Run, pending_files: &[&str]) -> Vec<String> {
    let trace = run.load_trace();
    let mut warnings = Vec::new();
    let [latency_error, rate_error, timeline_error] =
        write_files(directory, run, &trace, pending_files, &mut warnings);
    record_report_status(run.results_mut(), latency_error, rate_error, timeline_error);
    warnings
}

/// Writes the pages and plots. Returns why the latency plots, the plot of the rate and the timeline are missing, if they
/// are.
fn write_files(
    directory: &Path,
    run: &Run,
    trace: &RunTrace,
    pending_files: &[&str],
    warnings: &mut Vec<String>,
) -> [Option<String>; 3] {
    let messages = trace.messages.as_ref();
    let workload = run.decoder();
    let history = run.history();
    let inputs = PageInputs {
        run,
        faults: fault_intervals(history),
        phases: &trace.recovery.phases,
        links: Links::new(history, messages),
        anomalies: anomalous_operations(run.results()),
    };

    // For a large run, the timeline, the plots and the player (`messages.html`) each take seconds to render, so split
    // the work between two threads.
    let (timeline_result, player_result, plots) = thread::scope(|scope| {
        let PageInputs {
            faults,
            links,
            anomalies,
            ..
        } = &inputs;
        let operations_thread = scope.spawn(move || {
            let timeline = timeline::render_page(workload, history, faults, anomalies, links);
            let write_result = write_file(directory, "timeline.html", &timeline);
            // Free the timeline, so that the plots can reuse its memory.
            drop(timeline);
            (write_result, standard_plots(history, faults))
        });
        let player_result = write_player(directory, run, trace);
        let (timeline_result, plots) = operations_thread.join().expect("drawing does not panic");
        (timeline_result, player_result, plots)
    });

    let timeline_error = warn_on_write_error(warnings, timeline_result);
    warn_on_write_error(warnings, player_result);
    let mut write_or_warn =
        |name: &str, text: &str| warn_on_write_error(warnings, write_file(directory, name, text));
    if let Some(table) = messages {
        write_or_warn("messages.svg", &lamport::draw_diagram(table));
    }
    let [raw_latency_plot, quantiles_plot, rate_plot] =
        &plots.each_ref().map(|plot| plot.to_svg(Layout::Wide));
    let raw_latency_error = write_or_warn("latency-raw.svg", raw_latency_plot);
    let quantiles_error = write_or_warn("latency-quantiles.svg", quantiles_plot);
    let rate_error = write_or_warn("rate.svg", rate_plot);
    let glossary = anomalies::render_page(inputs.links.has_messages());
    write_or_warn("anomalies.html", &glossary);

    let mut pending_files = pending_files.to_vec();
    // Only a run of Maelstrom has this directory. Maelstrom has then written the results and the files that describe each
    // anomaly in detail.
    if !directory.join(NET_JOURNAL).is_dir() {
        warn_on_write_error(warnings, details::write(directory, history, run.results()));
        // These files are written last, because they record whether the reports were written.
        pending_files.push("results.json");
        pending_files.extend(run.abort_cause().is_none().then_some("results.edn"));
    }
    warn_on_write_error(
        warnings,
        write_index(directory, &inputs, &plots, &pending_files),
    );
    [
        raw_latency_error.or(quantiles_error),
        rate_error,
        timeline_error,
    ]
}

/// Returns the plots of raw latencies, latency quantiles and the rate, in that order.
fn standard_plots<'a>(history: &History, faults: &'a [FaultInterval]) -> [Plot<'a>; 3] {
    let timings = Timings::from_history(history);
    [
        latency::plot_each_latency(&timings, faults),
        latency::plot_quantiles(&timings, faults),
        rate::plot_rate(&timings, faults),
    ]
}

/// Writes the player, `messages.html`, if the run's messages were recorded.
fn write_player(directory: &Path, run: &Run, trace: &RunTrace) -> Result<()> {
    let Some(messages) = &trace.messages else {
        return Ok(());
    };
    // The player also shows the phases after the history, if there are any.
    let all_phases = trace
        .all_messages()
        .map(|table| (trace.recovery.continue_history(run.history()), table));
    let (history, table) = match &all_phases {
        Some((history, table)) => (history, table),
        None => (run.history(), messages),
    };
    let log = trace.recovery.mark_phases(trace.log.clone());
    let contradictions = contradictions::from_results(run.results());
    let recording = Recording::new(
        run.decoder(),
        history,
        table,
        run.results().diagnosis(),
        &contradictions,
    )
    .with_states(&trace.states)
    .with_log(&log, nodes_with_logs(directory));
    let page = messages::render_page(run.workload(), &recording);
    write_file(directory, "messages.html", &page)
}

/// Writes `index.html`, which links to the files in `directory` and to `pending_files`.
fn write_index(
    directory: &Path,
    inputs: &PageInputs<'_>,
    plots: &[Plot<'_>],
    pending_files: &[&str],
) -> Result<()> {
    let mut files = file_names(directory)?;
    files.extend(pending_files.iter().map(|&name| name.to_owned()));
    let page = index::render_page(&RunDirectory::open(directory), inputs, plots, &files);
    write_file(directory, "index.html", &page)
}

fn write_file(directory: &Path, name: &str, text: &str) -> Result<()> {
    let path = directory.join(name);
    fs::write(&path, text).with_context(|| format!("{}", path.display()))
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
    let explained_operations = results.diagnosis().map_or_default(Explanation::operations);
    let found_operations = results
        .findings()
        .into_iter()
        .flat_map(|finding| finding.operations);
    let mut seen = BTreeSet::new();
    explained_operations
        .into_iter()
        .rev()
        .chain(found_operations)
        .filter(|&index| seen.insert(index))
        .take(MAX_ANOMALOUS_OPERATIONS)
        .collect()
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
pub(crate) fn record_report_status(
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
