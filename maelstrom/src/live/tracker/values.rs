//! Tracks how much of a set or a counter each node has seen.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::{NodeSummary, Tracker};
use crate::edn::Value;
use crate::history::{Kind, Operation};

/// A value counts as missing if a node still lacks it this long after it was acknowledged.
const LATE_AFTER: Duration = Duration::from_secs(1);

/// The minimum interval between the reads of one node that are examined, because reads can be long.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(500);

/// The acknowledged values of a set, and how many of them each node last returned.
#[derive(Default)]
pub(super) struct Values {
    /// Each acknowledged value, with the time of its acknowledgement.
    acknowledged: Vec<(Duration, Value)>,
    /// For each node, the time and the summary of its last examined read.
    nodes: BTreeMap<String, (Duration, NodeSummary)>,
}

impl Tracker for Values {
    fn end(&mut self, node: &str, invocation: &Operation, completion: &Operation) {
        if completion.kind != Kind::Ok {
            return;
        }
        if completion.f != "read" {
            let value = invocation.value.clone();
            self.acknowledged.push((completion.time, value));
            return;
        }
        let last_read = self.nodes.get(node);
        if last_read.is_some_and(|(at, _)| completion.time < *at + SAMPLE_INTERVAL) {
            return;
        }
        let read = completion.value.as_seq().unwrap_or_default();
        let read: BTreeSet<&Value> = read.iter().collect();
        let missing = self.acknowledged.iter();
        let missing = missing.filter(|(_, value)| !read.contains(value));
        let missing: Vec<Duration> = missing.map(|(at, _)| *at).collect();
        let is_late = |at: &&Duration| **at + LATE_AFTER < invocation.time;
        let late = missing.iter().filter(is_late).count();
        let total = (read.len() + missing.len()).max(1) as f64;
        let node_summary = NodeSummary {
            fill_fraction: read.len() as f64 / total,
            missing_fraction: late as f64 / total,
            text: match late {
                0 => format!("{} values", read.len()),
                late => format!("lacks {late}"),
            },
        };
        let last_read = (completion.time, node_summary);
        self.nodes.insert(node.to_owned(), last_read);
    }

    fn of_node(&self, node: &str) -> Option<NodeSummary> {
        self.nodes
            .get(node)
            .map(|(_, node_summary)| node_summary.clone())
    }
}

/// The sum of the acknowledged additions to a counter, and each node's last read.
#[derive(Default)]
pub(super) struct Sum {
    total: i64,
    nodes: BTreeMap<String, i64>,
}

impl Tracker for Sum {
    fn end(&mut self, node: &str, invocation: &Operation, completion: &Operation) {
        let number = |value: &Value| value.as_int();
        match (completion.kind, &*completion.f) {
            (Kind::Ok, "add") => self.total += number(&invocation.value).unwrap_or_default(),
            (Kind::Ok, "read") => {
                let read = number(&completion.value).unwrap_or_default();
                self.nodes.insert(node.to_owned(), read);
            }
            _ => {}
        }
    }

    fn of_node(&self, node: &str) -> Option<NodeSummary> {
        let read = *self.nodes.get(node)?;
        let fill_fraction = match self.total {
            0 => 1.0,
            total => (read as f64 / total as f64).clamp(0.0, 1.0),
        };
        Some(NodeSummary::of(
            fill_fraction,
            format!("{read} of {}", self.total),
        ))
    }
}
