//! A wrapper around the checker for grow-only sets (Jepsen's `set-full`). The wrapper adds node names to the checker's
//! explanations.

pub use eddy_checkers::check::set_full::*;

use crate::history::{History, Process};
use crate::workload::Settings;

/// Checks that every added element appears in later reads.
///
/// `add_op_name` is the name of the operation that adds an element, such as `"broadcast"`. `settings` determines
/// which node each client uses, so that the explanation of a failure can name the nodes.
pub fn check_on(history: &History, add_op_name: &str, settings: &Settings) -> SetAnalysis {
    check_with_nodes(history, add_op_name, &|process| match process {
        Process::Client(process) => settings.node_of(process).map(str::to_owned),
        Process::Nemesis => None,
    })
}
