//! `eddy analyze`: runs the checkers on a stored run or a history file.
//!
//! A history can lose its end when the disk fills. `eddy analyze` detects this from the stored results, and treats the
//! run like an interrupted one: the verdict is `unknown` unless the remaining operations already prove an anomaly. If
//! Maelstrom has checked the whole run, its verdict replaces that `unknown`.

mod input;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use clap::Args;

use self::input::{Input, unfinished_run_warning};
use super::console::stale_link_warning;
use super::usage_error;
use crate::Workbench;
use crate::check::Availability;
use crate::report;
use crate::results::{MachineLoad, RunResult};
use crate::run::print_summary;
use crate::simulation::Run;
use crate::spec::{Output, SuiteTag};
use crate::stored::{ASSESSMENTS_FILE, StoredAssessment};
use eddy_harness::run::store::{
    LOGS_FILE, MESSAGES_FILE, RECOVERY_FILE, RunDirectory, STACKS_FILE, STATES_FILE,
    warnings_for_failed_writes,
};
use eddy_harness::tools::stderr::eprint_line;

const EXAMPLES: &str = "\
Examples:
  eddy analyze 3d    # the latest run of 3d
  eddy analyze history.edn -w lin-kv
  eddy analyze store/latest --consistency-models read-committed";

const NOTES: &str = "\
`eddy workloads NAME` lists the options of a workload, which also work here.
For the history of another system, use `eddy check`, which has other checkers.";

#[derive(Args)]
#[command(before_help = EXAMPLES, after_help = NOTES)]
pub(super) struct AnalyzeOptions {
    /// The directory of a run, or a history file: history.edn (plain or gzipped) or history.jsonl. A store, or a test
    /// such as 3d, selects its latest run [default: the newest run in the store]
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

impl AnalyzeOptions {
    /// Returns whether the history is checked with other options than in the original run.
    fn changes_test(&self) -> bool {
        self.availability.is_some() || !self.workload_options.is_empty()
    }
}

/// Runs `eddy analyze`, and returns the exit code.
pub(super) fn run(options: &AnalyzeOptions, workbench: &Workbench) -> Result<u8> {
    let input = Input::find(options, workbench).map_err(usage_error)?;
    let history = input.history()?;
    let report_dir = options
        .report
        .as_deref()
        .map(create_report_dir)
        .transpose()?;
    let mut run = Run::read(
        history,
        input.source(),
        input.record.clone(),
        &input.workload,
        &input.settings,
    );
    run.set_description(input.description());
    let input_problems = std::mem::take(&mut run.problems);
    if let Some(report_dir) = &report_dir {
        run.problems = store_inputs(&input, &run, options, report_dir);
        run.draw(report_dir, report::write_pages, &[]);
        run.store_results(report_dir);
    }
    // The summary has the problems with the input, but JSON has no place for them.
    if options.json {
        run.problems.extend_from_slice(&input_problems);
    }
    for problem in &run.problems {
        eprint_line(format_args!("eddy: {problem}"));
    }
    let warnings = input_warnings(&input, input_problems);
    print_summary(&run, &warnings, Output::of(options.json, options.verbose));
    Ok(RunResult::of(&run).reported_verdict().exit_code())
}

/// Stores what the report needs from the original run in `report_dir`. Returns a warning for each
/// file that could not be written.
fn store_inputs(
    input: &Input,
    run: &Run,
    options: &AnalyzeOptions,
    report_dir: &RunDirectory,
) -> Vec<String> {
    let mut problems = copy_run_files(input.run.as_ref(), report_dir);
    // The messages of a Maelstrom run have been converted.
    if let Some(log) = run.message_log() {
        let write = fs::write(report_dir.file(MESSAGES_FILE), &*log).context(MESSAGES_FILE);
        problems.extend(warnings_for_failed_writes([write]));
    }
    if let Some(run) = &input.run {
        MachineLoad::copy(run.path(), report_dir.path());
        let mut tags = SuiteTag::of_run(run, input.record.as_ref());
        for tag in &mut tags {
            tag.has_custom_options |= options.changes_test();
        }
        let write = SuiteTag::store(&tags, report_dir);
        problems.extend(warnings_for_failed_writes([write]));
        // With other options, the run is no longer a part of its test.
        let mut assessments = StoredAssessment::read(run);
        assessments.retain(|_| !options.changes_test());
        if !assessments.is_empty() || report_dir.file(ASSESSMENTS_FILE).exists() {
            let write = StoredAssessment::store(&assessments, report_dir);
            problems.extend(warnings_for_failed_writes([write]));
        }
    }
    problems
}

/// Returns all warnings about the input, including the `problems` that the analysis found.
fn input_warnings(input: &Input, problems: Vec<String>) -> Vec<String> {
    input
        .run
        .iter()
        .filter_map(unfinished_run_warning)
        .chain(problems)
        .chain(stale_link_warning(&input.path))
        .collect()
}

/// Creates the directory of `--report`, unless the report would overwrite Maelstrom's files.
fn create_report_dir(path: &Path) -> Result<RunDirectory> {
    if RunDirectory::open(path).has_maelstrom_files() {
        return Err(usage_error(format_args!(
            "--report {} would overwrite Maelstrom's results: name another directory, such as {}",
            path.display(),
            path.join("eddy").display()
        )));
    }
    RunDirectory::at(path)
}

/// Copies the run's messages, node states and node logs to the report directory, so that the report can display them.
/// Returns a warning for each file that could not be copied.
fn copy_run_files(run: Option<&RunDirectory>, report_dir: &RunDirectory) -> Vec<String> {
    let Some(run) = run else {
        return Vec::new();
    };
    let mut problems = Vec::new();
    for name in [
        MESSAGES_FILE,
        RECOVERY_FILE,
        STATES_FILE,
        LOGS_FILE,
        STACKS_FILE,
    ] {
        let (from, to) = (run.file(name), report_dir.file(name));
        // Never overwrite a file, because the report directory may be the run's own directory.
        if !from.is_file() || to.exists() {
            continue;
        }
        if let Err(error) = fs::copy(&from, &to) {
            problems.push(format!("not written: {}: {error}", to.display()));
        }
    }
    problems
}
