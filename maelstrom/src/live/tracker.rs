//! Infers each node's state from its replies to clients. This workload-specific summary is what users look at first.

mod jobs;
mod kv;
mod leader;
mod stock;
mod values;

use std::time::Duration;

use serde::Serialize;

use crate::history::Operation;
use crate::workload::Settings;

/// A summary of a node's state.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(super) struct NodeSummary {
    /// How full the page draws the node, from 0 to 1. For most workloads, this is the fraction of the data that the
    /// node has.
    #[serde(rename = "has")]
    pub fill_fraction: f64,
    /// The fraction of the data that the node should have by now but lacks.
    #[serde(rename = "lacks")]
    pub missing_fraction: f64,
    /// A label of one or two words.
    pub text: String,
}

impl NodeSummary {
    fn of(fill_fraction: f64, text: String) -> NodeSummary {
        NodeSummary {
            fill_fraction,
            missing_fraction: 0.0,
            text,
        }
    }
}

/// A workload-specific table, such as the registers or the stock.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(super) struct Table {
    pub title: String,
    pub columns: &'static [&'static str],
    pub rows: Vec<Row>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(super) struct Row {
    pub cells: Vec<String>,
    /// Whether the row shows a violation.
    pub is_wrong: bool,
}

impl Row {
    fn new<const N: usize>(cells: [String; N]) -> Row {
        Row {
            cells: cells.into(),
            is_wrong: false,
        }
    }
}

/// Infers the state of the nodes from client operations.
pub(super) trait Tracker: Send {
    /// Records the invocation of an operation on a node.
    fn begin(&mut self, _node: &str, _f: &str) {}

    /// Records the completion of an operation on a node.
    fn end(&mut self, _node: &str, _invocation: &Operation, _completion: &Operation) {}

    /// Returns a summary of a node's state, if its replies have revealed any.
    fn of_node(&self, _node: &str) -> Option<NodeSummary> {
        None
    }

    /// Returns the workload's table as of `now`, the elapsed time of the run.
    fn table(&mut self, _now: Duration) -> Option<Table> {
        None
    }
}

/// Returns the tracker for a workload. Other workloads get a tracker that reports nothing.
pub(super) fn of(workload: &str, settings: &Settings) -> Box<dyn Tracker> {
    match workload {
        "broadcast" | "g-set" => Box::<values::Values>::default(),
        "g-counter" | "pn-counter" => Box::<values::Sum>::default(),
        "leader-election" => Box::new(leader::Leader::of(settings.nodes.clone())),
        "orders" => Box::<stock::Stock>::default(),
        "jobs" => Box::new(jobs::WorkerLoad::new(settings)),
        "lin-kv" => Box::<kv::Registers>::default(),
        _ => Box::new(()),
    }
}

impl Tracker for () {}

/// Formats the time since `at`, such as `0.3 s ago`.
fn ago(now: Duration, at: Duration) -> String {
    format!("{:.1} s ago", now.saturating_sub(at).as_secs_f64())
}
