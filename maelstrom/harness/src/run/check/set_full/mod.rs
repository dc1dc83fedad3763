//! A wrapper around the checker for grow-only sets (Jepsen's `set-full`). The wrapper adds node names to the checker's
//! explanations, and tells the checker which nodes were connected.

#[cfg(test)]
mod tests;

pub use eddy_checkers::check::set_full::*;

use crate::cluster::trace::{Route, connectivity};
use crate::history::History;
use crate::run::workload::Settings;

/// Returns which of `nodes` could exchange messages at each time, or `None` if the history does not say.
#[doc(hidden)]
pub fn connectivity_of(history: &History, nodes: &[String]) -> Option<Connectivity> {
    connectivity(history, nodes, Route::Links)
}

/// Checks that every added element appears in later reads.
///
/// `add_op_name` is the name of the operation that adds an element, such as `"broadcast"`. `settings` determines
/// which node each client uses, so that the explanation of a failure can name the nodes, and so that the
/// [connected latency](SetAnalysis::connected_latency) can be measured.
pub fn check_on(history: &History, add_op_name: &str, settings: &Settings) -> SetAnalysis {
    let node_of = |process| settings.node_name_of(process);
    let connectivity = connectivity_of(history, &settings.nodes);
    check_on_cluster(history, add_op_name, &node_of, connectivity.as_ref())
}
