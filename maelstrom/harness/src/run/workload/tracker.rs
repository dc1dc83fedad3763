//! Infers the state of the nodes from their replies to clients, for the page that `eddy live` shows while a cluster
//! runs.

use std::time::Duration;

use serde::Serialize;

use crate::history::Operation;

/// Follows the client operations of one run. [`Workload::tracker`](super::Workload::tracker) creates it.
pub trait Tracker: Send {
    /// Records the invocation of an operation on a node.
    fn record_invocation(&mut self, _node: &str, _invocation: &Operation) {}

    /// Records the completion of an operation on a node.
    fn record_completion(&mut self, _node: &str, _invocation: &Operation, _completion: &Operation) {
    }

    /// Returns a summary of a node's state, or `None` if the node's replies have not revealed its state.
    fn node_summary(&self, _node: &str) -> Option<NodeSummary> {
        None
    }

    /// Returns the workload's current table, or `None` if the workload has no table. `_now` is the time since the start
    /// of the run.
    fn table(&mut self, _now: Duration) -> Option<Table> {
        None
    }
}

/// A summary of a node's state. The page draws it as a gauge with a label.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[non_exhaustive]
pub struct NodeSummary {
    /// How full the gauge is, from 0 to 1. For most workloads, this is the fraction of the cluster's data that the node
    /// has.
    #[serde(rename = "has")]
    pub fill_fraction: f64,
    /// The fraction of the cluster's data that is overdue: the node should have received it by now, but has not.
    #[serde(rename = "lacks")]
    pub missing_fraction: f64,
    /// A label of one or two words that describes the node's state.
    pub text: String,
}

impl NodeSummary {
    /// Creates the summary of a node that has no overdue data.
    pub fn new(fill_fraction: f64, text: String) -> NodeSummary {
        NodeSummary {
            fill_fraction,
            missing_fraction: 0.0,
            text,
        }
    }
}

/// A workload-specific table. For example, it may list register values or stock levels.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Table {
    /// The heading above the table.
    pub title: String,
    /// The column headings.
    pub columns: &'static [&'static str],
    /// The rows, from top to bottom.
    pub rows: Vec<Row>,
}

/// A row of a [`Table`].
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Row {
    /// The text in each column.
    pub cells: Vec<String>,
    /// Whether the row shows a violation of the workload's guarantees.
    pub is_wrong: bool,
}

impl Row {
    /// Creates a row that shows no violation.
    pub fn new<const N: usize>(cells: [String; N]) -> Row {
        Row {
            cells: cells.into(),
            is_wrong: false,
        }
    }
}

/// Formats how long ago `at` was, as in `0.3 s ago`.
pub fn format_age(now: Duration, at: Duration) -> String {
    format!("{:.1} s ago", now.saturating_sub(at).as_secs_f64())
}
