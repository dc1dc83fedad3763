//! Finds out which faults the installed Maelstrom can inject.

use std::sync::LazyLock;
use std::time::Duration;

use anyhow::{Context, Result};
use eddy_harness::host::Cancellation;
use eddy_harness::stderr::eprint_line;

use super::Maelstrom;
use super::process::run_to_completion;

/// The faults that Maelstrom has gained since release 0.2.4.
const NEWER_FAULTS: [&str; 2] = ["kill", "pause"];

/// How long Maelstrom may take to reject an option. Its JVM needs about 20 s to start on an overloaded machine.
const QUERY_TIMEOUT: Duration = Duration::from_secs(60);

/// Returns whether every release of Maelstrom has a fault.
pub fn is_released_fault(name: &str) -> bool {
    name == "partition"
}

/// Returns whether the installed Maelstrom has a fault. The first question about a newer fault starts Maelstrom.
pub fn is_installed_fault(name: &str) -> bool {
    static INSTALLED: LazyLock<Vec<String>> = LazyLock::new(|| {
        query_faults().unwrap_or_else(|error| {
            eprint_line(format_args!(
                "warning: cannot ask Maelstrom for its faults: {error:#}"
            ));
            Vec::new()
        })
    });
    is_released_fault(name)
        || (NEWER_FAULTS.contains(&name) && INSTALLED.iter().any(|fault| fault == name))
}

/// Maelstrom has no command that lists its faults, but it names them when it rejects an unknown one.
fn query_faults() -> Result<Vec<String>> {
    let directory = tempfile::tempdir()?;
    let mut command = Maelstrom::find()?.context("none is installed")?.command();
    command
        .args(["test", "--nemesis", "unknown"])
        .current_dir(directory.path());
    let output = run_to_completion(command, QUERY_TIMEOUT, &Cancellation::default(), |_| {})?;
    let text = [output.stdout, output.stderr].concat();
    Ok(parse_faults(&String::from_utf8_lossy(&text)))
}

fn parse_faults(output: &str) -> Vec<String> {
    output
        .lines()
        .filter(|line| line.contains("--nemesis"))
        .filter_map(|line| line.split_once("Must be one of "))
        .flat_map(|(_, names)| names.split(','))
        .map(|name| name.trim().to_owned())
        .collect()
}
