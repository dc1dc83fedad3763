//! `eddy compare`: shows stored runs side by side.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use clap::Args;
use eddy_harness::stderr::eprint_line;

use super::console::print;
use super::run_argument::{self, DEFAULT_STORE};
use super::usage_error;
use crate::report::{Comparison, RunDirectory, find_runs};

const EXAMPLES: &str = "\
Examples:
  eddy compare 3d       the two latest runs of 3d: did my change help?
  eddy compare 3d 3e    the latest run of each
  eddy compare store/broadcast/2*";

#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct CompareOptions {
    /// Two or more runs, each a test such as 3d for its latest run, or a directory. The first is the baseline. A single
    /// test means its two latest runs [default: the newest run in ./store, and the previous run of its test or workload]
    #[arg(value_name = "RUN")]
    runs: Vec<PathBuf>,

    /// Also write the comparison as an HTML page
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,

    /// Print the comparison as JSON
    #[arg(long)]
    json: bool,
}

/// Runs `eddy compare`, and returns the exit code.
pub(super) fn run(options: &CompareOptions) -> Result<u8> {
    let store = Path::new(DEFAULT_STORE);
    let paths = match &options.runs[..] {
        [] => newest_pair(store).map_err(usage_error)?,
        [argument] => latest_pair_of_test(argument, store)?,
        arguments => resolve_all(arguments, store)?,
    };
    let runs: Vec<RunDirectory> = paths.iter().map(|path| RunDirectory::open(path)).collect();
    let comparison = Comparison::from_runs(&runs.iter().collect::<Vec<_>>())?;
    if let Some(path) = &options.html {
        std::fs::write(path, comparison.to_page())
            .with_context(|| format!("{}", path.display()))?;
    }
    if options.json {
        print(&format!("{:#}", comparison.to_json()));
    } else {
        print(comparison.to_text().trim_end());
    }
    Ok(0)
}

fn resolve_all(arguments: &[PathBuf], store: &Path) -> Result<Vec<PathBuf>> {
    let mut paths: Vec<PathBuf> = Vec::new();
    for argument in arguments {
        let path = run_argument::resolve(argument, store)?;
        if !path.is_dir() {
            return Err(usage_error(format_args!(
                "{} is not a directory: expected the directory of a run, such as store/latest",
                path.display()
            )));
        }
        if let Some(index) = paths.iter().position(|earlier| *earlier == path) {
            let (earlier, argument) = (arguments[index].display(), argument.display());
            eprint_line(format_args!(
                "note: {earlier} and {argument} are the same run"
            ));
        }
        paths.push(path);
    }
    Ok(paths)
}

/// Returns the two latest runs of the test that `argument` names, as `[previous, latest]`.
fn latest_pair_of_test(argument: &Path, store: &Path) -> Result<Vec<PathBuf>> {
    let Some(name) = run_argument::as_test_name(argument) else {
        return Err(usage_error(format_args!(
            "expected at least one more run to compare with {}",
            argument.display()
        )));
    };
    let mut runs = run_argument::runs_of_test(name, store);
    match (runs.next(), runs.next()) {
        (Some(latest), Some(previous)) => Ok(vec![previous, latest]),
        (Some(latest), None) => Err(usage_error(format_args!(
            "{} is the only run of {name}: run the test again, or name another run to compare with",
            latest.display()
        ))),
        (None, _) => Err(run_argument::no_run_error(name, store)),
    }
}

/// Finds the newest run in `store`, and the previous run of the same test, or else of the same workload. Returns their
/// paths as `[previous, newest]`.
fn newest_pair(store: &Path) -> Result<Vec<PathBuf>> {
    let runs = find_runs(store);
    let Some((newest, older_runs)) = runs.split_first() else {
        bail!(
            "there are no runs in {}: name two runs to compare",
            store.display()
        );
    };
    let workload = |run: &Path| Some(run.parent()?.file_name()?.to_owned());
    let same_workload = || {
        older_runs
            .iter()
            .filter(|run| workload(run) == workload(newest))
    };
    let same_test = run_argument::suites_of(newest).find_map(|suite| {
        same_workload()
            .find(|run| run_argument::suites_of(run).any(|other| other.name == suite.name))
    });
    let Some(previous) = same_test.or_else(|| same_workload().next()) else {
        bail!(
            "{} is the only run of its workload: name two runs to compare; `eddy list` shows them",
            newest.display()
        );
    };
    Ok(vec![previous.clone(), newest.clone()])
}
