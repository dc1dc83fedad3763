//! `eddy list`: the runs of a store.

use std::path::PathBuf;

use anyhow::Result;
use clap::Args;

use super::console::{no_store, print};
use super::usage;
use crate::report::{list_runs, runs_json};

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

pub(super) fn run(options: &ListOptions) -> Result<u8> {
    if !options.store.is_dir() {
        return Err(usage(no_store(&options.store)));
    }
    let number = match options.number {
        0 => usize::MAX,
        number => number,
    };
    if options.json {
        print(&format!("{:#}", runs_json(&options.store, number)))
    } else {
        print(list_runs(&options.store, number).trim_end())
    }
    Ok(0)
}
