//! Compares the time of `make test-broadcast` on a fresh clone with the time to build only the node.

use std::path::Path;
use std::process::Command;
use std::time::Instant;

use anyhow::{Context, Result};

use crate::metrics::{Table, Target};
use crate::run;

const NODE: &str = "cargo build --release -p broadcast";
const FIRST_RUN: &str = "make test-broadcast";

/// Environment variables that would let a clone reuse another build, or select a different harness
/// than a new user gets.
const INHERITED: [&str; 6] = [
    "CARGO_TARGET_DIR",
    "RUSTC_WRAPPER",
    "MAKEFLAGS",
    "ARGS",
    "BENCH",
    "MAELSTROM",
];

/// Measures a clone of the latest commit, and adds its rows to the table. The times exclude
/// downloads, because the dependencies are already cached.
///
/// # Errors
///
/// Returns an error if this is not a Git checkout, or a command fails.
pub fn measure(table: &mut Table, rounds: u32) -> Result<()> {
    let (mut node, mut first_run) = (Vec::new(), Vec::new());
    for _ in 0..rounds {
        node.push(seconds_on_fresh_clone(NODE)?);
        first_run.push(seconds_on_fresh_clone(FIRST_RUN)?);
    }
    let ratios: Vec<f64> = first_run
        .iter()
        .zip(&node)
        .map(|(first_run, node)| first_run / node)
        .collect();
    table.row(NODE, "s", &node, Target::None);
    table.row(FIRST_RUN, "s", &first_run, Target::None);
    table.row("first run / node alone", "x", &ratios, Target::AtMost(3.0));
    Ok(())
}

fn seconds_on_fresh_clone(command: &str) -> Result<f64> {
    let clone = tempfile::tempdir().context("creating a temporary directory")?;
    let checkout = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    run(Command::new("git")
        .arg("clone")
        .arg(checkout)
        .arg(clone.path()))?;
    let mut shell = Command::new("sh");
    shell.args(["-c", command]).current_dir(clone.path());
    for variable in INHERITED {
        shell.env_remove(variable);
    }
    let start = Instant::now();
    run(&mut shell)?;
    Ok(start.elapsed().as_secs_f64())
}
