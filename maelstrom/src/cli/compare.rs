//! `eddy compare`: stored runs side by side.

use std::path::PathBuf;

use anyhow::{Context, Result};
use clap::Args;

use super::console::print;
use super::usage;
use crate::report::{Comparison, RunDirectory};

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

pub(super) fn run(options: &CompareOptions) -> Result<u8> {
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
