//! `eddy compare`: shows stored runs side by side.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use clap::Args;

use super::console::print;
use super::usage_error;
use crate::report::{Comparison, RunDirectory, find_runs};

#[derive(Args)]
pub(super) struct CompareOptions {
    /// The directories of two or more runs, such as store/latest. The first run is the baseline [default: the newest
    /// run in ./store, with the previous run of the same workload as the baseline]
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
    if let [only_run] = &options.runs[..] {
        let only_run = only_run.display();
        return Err(usage_error(format_args!(
            "expected at least one more run to compare with {only_run}"
        )));
    }
    for path in &options.runs {
        if !path.is_dir() {
            return Err(usage_error(format_args!(
                "{} is not a directory: expected the directory of a run, such as store/latest",
                path.display()
            )));
        }
    }
    let paths = if options.runs.is_empty() {
        newest_pair(Path::new("store")).map_err(usage_error)?
    } else {
        options.runs.clone()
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

/// Finds the newest run in `store`, and the previous run of the same workload. Returns their paths as
/// `[previous, newest]`.
fn newest_pair(store: &Path) -> Result<Vec<PathBuf>> {
    let runs = find_runs(store);
    let Some((newest, older_runs)) = runs.split_first() else {
        bail!(
            "there are no runs in {}: name two runs to compare",
            store.display()
        );
    };
    let workload = |run: &Path| Some(run.parent()?.file_name()?.to_owned());
    let Some(previous) = older_runs
        .iter()
        .find(|run| workload(run) == workload(newest))
    else {
        bail!(
            "{} is the only run of its workload: name two runs to compare; `eddy list` shows them",
            newest.display()
        );
    };
    Ok(vec![previous.clone(), newest.clone()])
}
