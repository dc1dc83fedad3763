//! `eddy analyze`: runs the checkers on a stored run or a history file.
//!
//! A history can lose its end when the disk fills. `eddy analyze` detects this from the stored results, and treats the
//! run like an interrupted one: the verdict is `unknown` unless the remaining operations already prove an anomaly.

mod input;

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use anyhow::Result;
use clap::Args;

use self::input::{Input, unfinished_run_warning};
use super::console::stale_link_warning;
use super::usage_error;
use crate::Workbench;
use crate::check::{self, Availability};
use crate::history;
use crate::report::{self, MESSAGES_FILE, RunDirectory, RunSummary};
use crate::results::{MachineLoad, all_warnings};
use crate::run::ConsoleSummary;
use crate::spec::{Output, SuiteTag};
use crate::workload::Decoder;
use eddy_harness::evaluation::{RunTrace, RunWriter, add_observations};
use eddy_harness::stderr::eprint_line;
use eddy_harness::store::{
    LOGS_FILE, RECOVERY_FILE, STACKS_FILE, STATES_FILE, warnings_for_failed_writes,
};

#[derive(Args)]
pub(super) struct AnalyzeOptions {
    /// A test such as 3d for its latest run, a run directory such as store/latest, or a history file: history.edn
    /// (plain or gzipped) or history.jsonl [default: the newest run in the store]
    path: Option<PathBuf>,

    /// The run to check, by index (0 is the oldest, -1 the newest) or by directory or test
    #[arg(
        short,
        long,
        value_name = "INDEX",
        allow_hyphen_values = true,
        conflicts_with = "path"
    )]
    test: Option<String>,

    /// The directory that holds the stored runs
    #[arg(long, value_name = "DIR", default_value = "store")]
    store: PathBuf,

    /// The workload [default: read from the run's test.json]
    #[arg(short, long, value_name = "NAME")]
    workload: Option<String>,

    /// The minimum fraction of operations that must succeed: a number from 0 to 1, or `total` for all
    /// [default: as in the original run]
    #[arg(long, value_name = "X")]
    availability: Option<Availability>,

    /// Write the results and the HTML report to this directory
    #[arg(long, value_name = "DIR")]
    report: Option<PathBuf>,

    /// Print all results as EDN, before the summary
    #[arg(long, short = 'v', conflicts_with = "json")]
    pub(super) verbose: bool,

    /// Print all results as JSON, and nothing else
    #[arg(long)]
    pub(super) json: bool,

    /// The workload options from the command line, by name.
    #[arg(skip)]
    pub(super) workload_options: BTreeMap<String, String>,
}

/// Runs `eddy analyze`, and returns the exit code.
pub(super) fn run(options: &AnalyzeOptions, workbench: &Workbench) -> Result<u8> {
    let input = Input::find(options, workbench).map_err(usage_error)?;
    let history = match &input.run {
        Some(run) => run.history()?,
        None => history::read_file(&input.path)?,
    };
    // A history has no messages between nodes, so their counts come from the stored results.
    let stored_results = input.run.as_ref().and_then(RunDirectory::results_edn);
    let net = stored_results.and_then(|results| results.get("net").cloned());
    let mut results = check::check(&history, &*input.workload, &input.settings, net);
    let source_run = input.source_run.as_ref();
    let warnings = all_warnings(source_run, &*input.workload, &history, &input.settings);
    let recovery = source_run.map(RunDirectory::recovery_observation);
    add_observations(&mut results, &warnings, recovery.unwrap_or_default());
    let actual_count = results.stats().overall.total() as u64;
    let expected_count = source_run
        .and_then(RunDirectory::operation_count)
        .filter(|&expected_count| expected_count > actual_count);
    let truncation_warning = expected_count.map(|expected_count| {
        format!("the history is truncated: it has {actual_count} of the run's {expected_count} operations. Was the disk full?")
    });
    if source_run.is_some_and(RunDirectory::is_history_truncated) || truncation_warning.is_some() {
        // Treat a truncated history like an interrupted run: the verdict is unknown unless an anomaly is proven.
        results.interrupt(history.end());
    }
    let directory = input.run.as_ref().map(RunDirectory::path);
    let record = input.record.as_ref();
    let summary = RunSummary {
        workload: Decoder::of(&*input.workload),
        description: &input.description(),
        command: record.and_then(|record| record.command.as_deref()),
        history: &history,
        journal: None,
        failure: None,
        warnings: &warnings,
    };
    let report_dir = options
        .report
        .as_deref()
        .map(RunDirectory::at)
        .transpose()?;
    let mut problems = Vec::new();
    let trace = directory.map_or_else(RunTrace::default, |directory| {
        report::read_trace(directory, &summary, &mut problems)
    });
    let stored_json = input.run.as_ref().and_then(RunDirectory::results_json);
    trace.explain_again(
        &summary,
        &mut results,
        &stored_json.unwrap_or_default()["story"],
    );
    let stacks = input.run.as_ref().map(RunDirectory::stacks).transpose();
    let stacks = stacks.unwrap_or_else(|error| {
        problems.push(format!("the nodes' stacks cannot be read: {error:#}"));
        None
    });
    let mut page = None;
    if let Some(report_dir) = &report_dir {
        let writer = RunWriter {
            directory: report_dir,
            run: &summary,
            record,
            draw_pages: Some(report::write_pages),
        };
        problems.extend(copy_run_files(input.run.as_ref(), report_dir));
        if let Some(run) = &input.run {
            MachineLoad::copy(run.path(), report_dir.path());
            let mut tags = SuiteTag::of_run(run, record);
            for tag in &mut tags {
                tag.has_custom_options |=
                    options.availability.is_some() || !options.workload_options.is_empty();
            }
            problems.extend(warnings_for_failed_writes([SuiteTag::store(
                &tags, report_dir,
            )]));
        }
        problems.extend(writer.write_report(&trace, &mut results));
        problems.extend(writer.write_results(&results));
        page = writer.page();
    }
    let json = || summary.results_json(&results, record, page.as_deref());
    for problem in problems {
        eprint_line(format_args!("eddy: {problem}"));
    }
    let input_warnings: Vec<String> = input
        .run
        .iter()
        .filter_map(unfinished_run_warning)
        .chain(truncation_warning)
        .chain(stale_link_warning(&input.path))
        .collect();
    let console_summary = ConsoleSummary {
        run: &summary,
        results: &results,
        stacks: &stacks.unwrap_or_default(),
        problems: &input_warnings,
        page: page.clone().or_else(|| {
            let stored_page = directory?.join("index.html");
            stored_page.is_file().then_some(stored_page)
        }),
        directory,
        is_denied: false,
    };
    console_summary.print(Output::of(options.json, options.verbose), json);
    Ok(results.verdict().exit_code())
}

/// Copies the run's messages, node states and node logs to the report directory, so that the report can display them.
/// Returns a warning for each file that could not be copied.
fn copy_run_files(run: Option<&RunDirectory>, report_dir: &RunDirectory) -> Vec<String> {
    let files = run.into_iter().flat_map(|run| {
        [
            MESSAGES_FILE,
            RECOVERY_FILE,
            STATES_FILE,
            LOGS_FILE,
            STACKS_FILE,
        ]
        .map(|name| (run.file(name), report_dir.file(name)))
    });
    // Never overwrite a file, because the report directory may be the run's own directory.
    let files_to_copy = files.filter(|(from, to)| from.is_file() && !to.exists());
    let problems = files_to_copy.filter_map(|(from, to)| {
        let error = fs::copy(&from, &to).err()?;
        Some(format!("not written: {}: {error}", to.display()))
    });
    problems.collect()
}
