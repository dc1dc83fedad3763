//! Tracks how far each node lags behind in the set and counter workloads. The results of client reads show what each
//! node has received.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::edn::Value;
use crate::history::{Kind, Operation};
use crate::workload::AnyWorkload;
use crate::workload::tracker::{NodeSummary, Tracker};

/// How long an acknowledged value may take to reach a node. If the node still lacks the value after that time, the
/// value is *overdue*.
const OVERDUE_THRESHOLD: Duration = Duration::from_secs(1);

/// The minimum time between two sampled reads of the same node. `SetTracker` skips the reads in between, because the
/// result of a read can be large and expensive to process.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(500);

/// Tracks a set. A value is *acknowledged* once a client's request to add it has succeeded. The tracker records how
/// many acknowledged values each node returned in its last read.
pub(super) struct SetTracker {
    workload: AnyWorkload,
    /// Each acknowledged value, with the time of its acknowledgement.
    acknowledged: Vec<(Duration, Value)>,
    /// For each node, the time and the summary of its last sampled read.
    last_reads: BTreeMap<String, (Duration, NodeSummary)>,
}

impl SetTracker {
    pub(super) fn new(workload: AnyWorkload) -> SetTracker {
        SetTracker {
            workload,
            acknowledged: Vec::new(),
            last_reads: BTreeMap::new(),
        }
    }

    /// Compares the result of a read that began at `invoked_at` with the acknowledged values.
    fn summarize_read(&self, result: &Value, invoked_at: Duration) -> NodeSummary {
        let read_values: BTreeSet<&Value> = result.as_seq().unwrap_or_default().iter().collect();
        let ack_times_of_missing_values: Vec<Duration> = self
            .acknowledged
            .iter()
            .filter(|(_, value)| !read_values.contains(value))
            .map(|(at, _)| *at)
            .collect();
        let overdue_count = ack_times_of_missing_values
            .iter()
            .filter(|at| **at + OVERDUE_THRESHOLD < invoked_at)
            .count();
        let total = (read_values.len() + ack_times_of_missing_values.len()).max(1) as f64;
        let text = match overdue_count {
            0 => format!("{} values", read_values.len()),
            overdue_count => format!("lacks {overdue_count}"),
        };
        let mut summary = NodeSummary::new(read_values.len() as f64 / total, text);
        summary.missing_fraction = overdue_count as f64 / total;
        summary
    }
}

impl Tracker for SetTracker {
    fn record_completion(&mut self, node: &str, invocation: &Operation, completion: &Operation) {
        if completion.kind != Kind::Ok {
            return;
        }
        for effect in self.workload.effects(completion) {
            let last_read = self.last_reads.get(node);
            if effect.is_write() {
                self.acknowledged
                    .push((completion.time, effect.value.clone()));
            } else if last_read.is_none_or(|(at, _)| completion.time >= *at + SAMPLE_INTERVAL) {
                let summary = self.summarize_read(effect.value, invocation.time);
                self.last_reads
                    .insert(node.to_owned(), (completion.time, summary));
            }
        }
    }

    fn node_summary(&self, node: &str) -> Option<NodeSummary> {
        self.last_reads
            .get(node)
            .map(|(_, node_summary)| node_summary.clone())
    }
}

/// Tracks a counter: the sum of its acknowledged additions, and the last value that each node returned.
pub(super) struct CounterTracker {
    workload: AnyWorkload,
    total: i64,
    last_reads: BTreeMap<String, i64>,
}

impl CounterTracker {
    pub(super) fn new(workload: AnyWorkload) -> CounterTracker {
        CounterTracker {
            workload,
            total: 0,
            last_reads: BTreeMap::new(),
        }
    }
}

impl Tracker for CounterTracker {
    fn record_completion(&mut self, node: &str, _: &Operation, completion: &Operation) {
        if completion.kind != Kind::Ok {
            return;
        }
        for effect in self.workload.effects(completion) {
            let number = effect.value.as_int().unwrap_or_default();
            if effect.is_write() {
                self.total += number;
            } else {
                self.last_reads.insert(node.to_owned(), number);
            }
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
