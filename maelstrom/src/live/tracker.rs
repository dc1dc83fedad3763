//! Infers each node's state from its replies to clients. While a cluster runs, Eddy serves a web page about it. That
//! page shows a workload-specific summary of each node's state.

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
    /// The web page draws a gauge for each node. This value says how full the gauge is, from 0 to 1. For most
    /// workloads, it is the fraction of the cluster's data that the node has.
    #[serde(rename = "has")]
    pub fill_fraction: f64,
    /// The fraction of the cluster's data that is overdue: the node should have received it by now, but has not.
    #[serde(rename = "lacks")]
    pub missing_fraction: f64,
    /// A label of one or two words that describes the node's state.
    pub text: String,
}

impl NodeSummary {
    fn new(fill_fraction: f64, text: String) -> NodeSummary {
        NodeSummary {
            fill_fraction,
            missing_fraction: 0.0,
            text,
        }
    }
}

/// A workload-specific table. For example, it may list register values or stock levels.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(super) struct Table {
    pub title: String,
    pub columns: &'static [&'static str],
    pub rows: Vec<Row>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(super) struct Row {
    pub cells: Vec<String>,
    /// Whether the row shows a violation of the workload's guarantees.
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
    /// Records the invocation of an operation on a node. `_f` is the operation's `:f` field, such as `read`.
    fn record_invocation(&mut self, _node: &str, _f: &str) {}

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

/// Returns the tracker for a workload. An unsupported workload gets a tracker that reports nothing.
pub(super) fn for_workload(workload: &str, settings: &Settings) -> Box<dyn Tracker> {
    match workload {
        "broadcast" | "g-set" => Box::<values::SetTracker>::default(),
        "g-counter" | "pn-counter" => Box::<values::CounterTracker>::default(),
        "leader-election" => Box::new(leader::LeaderTracker::new(settings.nodes.clone())),
        "orders" => Box::<stock::StockTracker>::default(),
        "jobs" => Box::new(jobs::JobTracker::new(settings)),
        "lin-kv" => Box::<kv::RegisterTracker>::default(),
        _ => Box::new(()),
    }
}

impl Tracker for () {}

/// Formats how long ago `at` was, as in `0.3 s ago`.
fn format_age(now: Duration, at: Duration) -> String {
    format!("{:.1} s ago", now.saturating_sub(at).as_secs_f64())
}
