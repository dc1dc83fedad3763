//! The grow-only set checker, extended to name nodes in its explanations.

pub use eddy_judge::check::set_full::*;

use crate::history::{History, Process};
use crate::workload::Settings;

/// Tracks every element added by the function `add` (such as `broadcast`) through all reads. The explanation names the
/// nodes.
pub fn check_on(history: &History, add: &str, settings: &Settings) -> SetAnalysis {
    check_with_nodes(history, add, &|process| match process {
        Process::Client(process) => settings.node_of(process).map(str::to_owned),
        Process::Nemesis => None,
    })
}
