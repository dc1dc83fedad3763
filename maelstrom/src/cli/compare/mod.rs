//! `eddy compare`: answers whether a change has helped, and shows stored runs side by side.

mod arguments;

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use clap::{ArgAction, Args};

use super::console::print;
use super::run_argument::{self, DEFAULT_STORE};
use super::usage_error;
use crate::report::{BuildComparison, Details};

const EXAMPLES: &str = "\
Examples:
  eddy compare 3d           # the two latest builds in 3d: did my change help?
  eddy compare 3d 3e        # the latest build in each
  eddy compare simple 3d    # our simple solution, and the latest build in 3d
  eddy compare a/store b/store
  eddy compare old-results.edn new-results.edn
  eddy compare store/broadcast/2*
  eddy compare old/store/broadcast/2* --vs new/store/broadcast/2*";

#[derive(Args)]
#[command(before_help = EXAMPLES)]
pub(super) struct CompareOptions {
    /// With one test, workload or store, Eddy compares its two latest builds. With several tests, runs or stores, it
    /// compares each with the first. `simple`, `hardened` or the name of a lesson's step selects our results [default:
    /// the test or workload of the newest run in ./store]
    #[arg(value_name = "RUN")]
    runs: Vec<PathBuf>,

    /// Average the runs before this option, and compare them with the mean of these
    #[arg(long, value_name = "RUN", num_args = 1.., action = ArgAction::Set)]
    vs: Vec<PathBuf>,

    /// Also print the options, metrics and latencies of each build's latest stored run. Several directories without --vs imply this
    #[arg(long)]
    details: bool,

    /// Also name the slowest write in the latest stored run of each build
    #[arg(long, short, conflicts_with = "json")]
    verbose: bool,

    /// Also write the comparison as an HTML page
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,

    /// Print the comparison as JSON
    #[arg(long)]
    json: bool,
}

impl CompareOptions {
    fn prints_details(&self) -> bool {
        let has_directories = self.runs.len() > 1 && self.runs.iter().any(|run| run.is_dir());
        self.details || (has_directories && self.vs.is_empty())
    }
}

/// Runs `eddy compare`, and returns the exit code.
pub(super) fn run(options: &CompareOptions) -> Result<u8> {
    let comparison = compare(options, Path::new(DEFAULT_STORE))?;
    // The details of a Maelstrom run take a check of its history.
    if !(options.prints_details() || options.verbose || options.json || options.html.is_some()) {
        print(&comparison.to_text());
        return Ok(0);
    }
    let details = Details::read(&comparison)?;
    if let Some(path) = &options.html {
        std::fs::write(path, details.to_page()).with_context(|| format!("{}", path.display()))?;
    }
    if options.json {
        print(&format!("{:#}", details.to_json()));
        return Ok(0);
    }
    print(&comparison.to_text());
    if options.prints_details() {
        print(&format!("\n{}", details.to_text().trim_end()));
    }
    if options.verbose {
        for paragraph in details.slowest_values() {
            print(&format!("\n{paragraph}"));
        }
    }
    Ok(0)
}

fn compare(options: &CompareOptions, store: &Path) -> Result<BuildComparison> {
    if options.runs.is_empty() && !options.vs.is_empty() {
        return Err(usage_error(
            "there is no run before --vs: expected `compare RUN... --vs RUN...`",
        ));
    }
    let mut sides = [Vec::new(), Vec::new()];
    let mut solutions = Vec::new();
    let all_arguments = Vec::from_iter(options.runs.iter().chain(&options.vs));
    for (position, &argument) in all_arguments.iter().enumerate() {
        match arguments::as_solution_name(argument, &all_arguments, store) {
            Some(name) => solutions.push((position, name)),
            None => sides[usize::from(position >= options.runs.len())].push(argument.clone()),
        }
    }
    let [runs, vs] = &sides;
    let comparison = if runs.is_empty() && vs.is_empty() {
        let builds = arguments::newest_builds(store)?;
        if solutions.is_empty() {
            builds
        } else {
            builds.without_earlier_builds()
        }
    } else if !options.vs.is_empty() {
        BuildComparison::of_sides(&[arguments::side(runs, store)?, arguments::side(vs, store)?])?
    } else if let [argument] = &options.runs[..] {
        arguments::latest_builds(argument, store)?
    } else if let Some(builds) = latest_builds_of_tests(runs, store) {
        builds
    } else {
        BuildComparison::of_named_runs(&arguments::named_runs(runs, store)?)?
    };
    comparison.require_one_workload()?;
    if solutions.is_empty() {
        return Ok(comparison);
    }
    comparison.with_solutions(&solutions).map_err(usage_error)
}

/// Returns `None` unless every argument is a test with a finished run.
fn latest_builds_of_tests(arguments: &[PathBuf], store: &Path) -> Option<BuildComparison> {
    let names: Vec<&str> = arguments
        .iter()
        .map(|argument| run_argument::as_test_name(argument))
        .collect::<Option<_>>()?;
    BuildComparison::of_tests(store, &names)
}
