//! What each node knows, as its answers to clients show: the part of the state that people look for first.

mod jobs;
mod kv;
mod leader;
mod stock;
mod values;

use std::time::Duration;

use serde::Serialize;

use crate::history::Operation;
use crate::workload::Settings;

/// What a node knows.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(super) struct Knowledge {
    /// The share that it has, from 0 to 1.
    pub has: f64,
    /// The share that it should have by now and has not.
    pub lacks: f64,
    /// A word or two.
    pub text: String,
}

impl Knowledge {
    fn of(has: f64, text: String) -> Knowledge {
        Knowledge {
            has,
            lacks: 0.0,
            text,
        }
    }
}

/// A table of what the workload is about.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(super) struct Table {
    pub title: String,
    pub columns: &'static [&'static str],
    pub rows: Vec<Row>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(super) struct Row {
    pub cells: Vec<String>,
    /// Whether the row shows something that must not be.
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

/// Learns from operations what nodes know.
pub(super) trait Tracker: Send {
    /// An operation begins.
    fn begin(&mut self, _node: &str, _f: &str) {}

    /// An operation has ended, for which this node was asked.
    fn end(&mut self, _node: &str, _invocation: &Operation, _completion: &Operation) {}

    /// Returns what a node knows, if it has shown anything.
    fn of_node(&self, _node: &str) -> Option<Knowledge> {
        None
    }

    /// Returns what the workload is about, at a time of the run.
    fn table(&mut self, _now: Duration) -> Option<Table> {
        None
    }
}

/// Returns what can be learned about a workload; nothing about those that Eddy does not know.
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

/// Returns how long ago something was, such as `0.3 s ago`.
fn ago(now: Duration, at: Duration) -> String {
    format!("{:.1} s ago", now.saturating_sub(at).as_secs_f64())
}
