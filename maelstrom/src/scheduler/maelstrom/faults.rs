//! Finds out which faults the installed Maelstrom can inject.

use std::sync::LazyLock;

use anyhow::Result;
use eddy_harness::tools::stderr::eprint_line;

use super::Maelstrom;

/// The faults that Maelstrom has gained since release 0.2.4.
const NEWER_FAULTS: [&str; 2] = ["kill", "pause"];

/// Returns whether every release of Maelstrom has a fault.
pub(crate) fn is_released_fault(name: &str) -> bool {
    name == "partition"
}

/// Returns whether the installed Maelstrom has a fault. The first question about a newer fault starts Maelstrom.
pub(crate) fn is_installed_fault(name: &str) -> bool {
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
    let output = Maelstrom::ask(&["test", "--nemesis", "unknown"])?;
    Ok(parse_faults(&output))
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
