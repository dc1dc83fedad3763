//! `eddy compare` and `eddy list`: runs side by side, and all runs of a store.

use std::path::PathBuf;

use anyhow::{Context, Result};
use clap::Args;

use super::console::{no_store, print};
use super::usage;
use crate::report::{Comparison, RunDirectory, list_runs, runs_json};

#[derive(Args)]
pub(super) struct CompareOptions {
    /// The directories of two or more runs, such as store/latest. Changes are relative to the first
    #[arg(value_name = "RUN", required = true)]
    runs: Vec<PathBuf>,

    /// Also write the comparison as an HTML page
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,

    /// Print the comparison as JSON
    #[arg(long)]
    json: bool,
}

#[derive(Args)]
pub(super) struct ListOptions {
    /// The directory of the runs
    #[arg(long, value_name = "DIR", default_value = "store")]
    store: PathBuf,

    /// The number of runs that are listed, the newest first; 0 for all
    #[arg(short, long, value_name = "N", default_value_t = 20)]
    number: usize,

    /// Print the runs as JSON
    #[arg(long)]
    json: bool,
}

pub(super) fn compare(options: &CompareOptions) -> Result<u8> {
    if let [only] = &options.runs[..] {
        let only = only.display();
        return Err(usage(format_args!(
            "expected at least one more run to compare with {only}"
        )));
    }
    for path in &options.runs {
        if !path.is_dir() {
            return Err(usage(format_args!(
                "{} is not a directory: expected the directory of a run, such as store/latest",
                path.display()
            )));
        }
    }
    let runs: Vec<RunDirectory> = options
        .runs
        .iter()
        .map(|path| RunDirectory::open(path))
        .collect();
    let comparison = Comparison::of(&runs.iter().collect::<Vec<_>>())?;
    if let Some(path) = &options.html {
        std::fs::write(path, comparison.to_page())
            .with_context(|| format!("{}", path.display()))?;
    }
    match options.json {
        true => print(&format!("{:#}", comparison.to_json())),
        false => print(comparison.to_text().trim_end()),
    }
    Ok(0)
}

pub(super) fn list(options: &ListOptions) -> Result<u8> {
    if !options.store.is_dir() {
        return Err(usage(no_store(&options.store)));
    }
    let number = match options.number {
        0 => usize::MAX,
        number => number,
    };
    match options.json {
        true => print(&format!("{:#}", runs_json(&options.store, number))),
        false => print(list_runs(&options.store, number).trim_end()),
    }
    Ok(0)
}
