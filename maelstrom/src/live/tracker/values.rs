//! Tracks how far each node lags behind in the set and counter workloads. The results of client reads show what each
//! node has received.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::{NodeSummary, Tracker};
use crate::edn::Value;
use crate::history::{Kind, Operation};

/// How long an acknowledged value may take to reach a node. If the node still lacks the value after that time, the
/// value is *overdue*.
const OVERDUE_THRESHOLD: Duration = Duration::from_secs(1);

/// The minimum time between two sampled reads of the same node. `SetTracker` skips the reads in between, because the
/// result of a read can be large and expensive to process.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(500);

/// Tracks a set. A value is *acknowledged* once a client's request to add it has succeeded. The tracker records how
/// many acknowledged values each node returned in its last read.
#[derive(Default)]
pub(super) struct SetTracker {
    /// Each acknowledged value, with the time of its acknowledgement.
    acknowledged: Vec<(Duration, Value)>,
    /// For each node, the time and the summary of its last sampled read.
    last_reads: BTreeMap<String, (Duration, NodeSummary)>,
}

impl Tracker for SetTracker {
    fn record_completion(&mut self, node: &str, invocation: &Operation, completion: &Operation) {
        if completion.kind != Kind::Ok {
            return;
        }
        if completion.f != "read" {
            let value = invocation.value.clone();
            self.acknowledged.push((completion.time, value));
            return;
        }
        let last_read = self.last_reads.get(node);
        if last_read.is_some_and(|(at, _)| completion.time < *at + SAMPLE_INTERVAL) {
            return;
        }
        let read_values = completion.value.as_seq().unwrap_or_default();
        let read_values: BTreeSet<&Value> = read_values.iter().collect();
        let missing = self.acknowledged.iter();
        let missing = missing.filter(|(_, value)| !read_values.contains(value));
        let ack_times_of_missing_values: Vec<Duration> = missing.map(|(at, _)| *at).collect();
        let is_overdue = |at: &&Duration| **at + OVERDUE_THRESHOLD < invocation.time;
        let overdue_count = ack_times_of_missing_values
            .iter()
            .filter(is_overdue)
            .count();
        let total = (read_values.len() + ack_times_of_missing_values.len()).max(1) as f64;
        let node_summary = NodeSummary {
            // The fraction of all known values that the node has.
            fill_fraction: read_values.len() as f64 / total,
            // Only overdue values count as missing here.
            missing_fraction: overdue_count as f64 / total,
            text: match overdue_count {
                0 => format!("{} values", read_values.len()),
                overdue_count => format!("lacks {overdue_count}"),
            },
        };
        let last_read = (completion.time, node_summary);
        self.last_reads.insert(node.to_owned(), last_read);
    }

    fn node_summary(&self, node: &str) -> Option<NodeSummary> {
        self.last_reads
            .get(node)
            .map(|(_, node_summary)| node_summary.clone())
    }
}

/// Tracks a counter: the sum of its acknowledged additions, and the last value that each node returned.
#[derive(Default)]
pub(super) struct CounterTracker {
    total: i64,
    last_reads: BTreeMap<String, i64>,
}

impl Tracker for CounterTracker {
    fn record_completion(&mut self, node: &str, invocation: &Operation, completion: &Operation) {
        let number = |value: &Value| value.as_int();
        match (completion.kind, &*completion.f) {
            (Kind::Ok, "add") => self.total += number(&invocation.value).unwrap_or_default(),
            (Kind::Ok, "read") => {
                let read_value = number(&completion.value).unwrap_or_default();
                self.last_reads.insert(node.to_owned(), read_value);
            }
            _ => {}
        }
    }

    fn node_summary(&self, node: &str) -> Option<NodeSummary> {
        let read_value = *self.last_reads.get(node)?;
        let fill_fraction = match self.total {
            0 => 1.0,
            total => (read_value as f64 / total as f64).clamp(0.0, 1.0),
        };
        Some(NodeSummary::new(
            fill_fraction,
            format!("{read_value} of {}", self.total),
        ))
    }
}
