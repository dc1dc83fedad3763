//! The grow-only set checker, extended to include node names in its explanations.

pub use eddy_judge::check::set_full::*;

use crate::history::{History, Process};
use crate::workload::Settings;

/// Checks that every added element appears in later reads. `settings` maps each client to its node. `add` is the name
/// of the operation that adds an element, such as `broadcast`. The explanation includes node names.
pub fn check_on(history: &History, add: &str, settings: &Settings) -> SetAnalysis {
    check_with_nodes(history, add, &|process| match process {
        Process::Client(process) => settings.node_of(process).map(str::to_owned),
        Process::Nemesis => None,
    })
}
