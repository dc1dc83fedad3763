//! `eddy list`: lists the test runs in a store (the directory where runs are saved).

use std::path::PathBuf;

use anyhow::Result;
use clap::Args;
use eddy_harness::run::store::RunDirectory;

use super::console::{missing_store_message, print};
use super::usage_error;
use crate::stored::{StoredRun, find_runs};
use crate::views::list;

#[derive(Args)]
pub(super) struct ListOptions {
    /// The directory that holds the runs
    #[arg(long, value_name = "DIR", default_value = "store")]
    store: PathBuf,

    /// How many runs to list, newest first; 0 lists all
    #[arg(short, long, value_name = "N", default_value_t = 20)]
    number: usize,

    /// Print the runs as JSON
    #[arg(long)]
    json: bool,
}

/// Prints the list, and returns the exit code.
pub(super) fn run(options: &ListOptions) -> Result<u8> {
    if !options.store.is_dir() {
        return Err(usage_error(missing_store_message(&options.store)));
    }
    let limit = match options.number {
        0 => usize::MAX,
        number => number,
    };
    let paths = find_runs(&options.store);
    let runs: Vec<_> = paths
        .iter()
        .take(limit)
        .map(|path| (path, StoredRun::read(&RunDirectory::open(path))))
        .collect();
    print(&if options.json {
        format!("{:#}", list::to_json(&runs))
    } else if runs.is_empty() {
        format!("There are no runs in {}.", options.store.display())
    } else {
        list::to_text(&runs, paths.len() - runs.len())
    });
    Ok(0)
}
