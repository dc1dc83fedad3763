//! Detects transactional writes that never become readable. Weak consistency models allow a read to return nothing, so
//! the checker accepts even a node that stores or replicates nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use super::txn::{micro_ops, read_values};
use super::{CompletedRun, Finding, WarningKind, format_seconds};
use crate::edn::Value;
use crate::history::{Kind, Process};
use crate::trace::FaultInterval;

/// The minimum number of stale reads needed to report that a node never returns written values. With fewer stale reads,
/// concurrent writes may be the explanation.
const MIN_MISSED_READS: u64 = 10;

/// The fault-free time after which a write should be readable on other nodes. It is twice the gossip interval of
/// typical solutions.
const REPLICATION_TIME: Duration = Duration::from_secs(2);

/// Once this much fault-free time has passed since a write, even one empty read of its key is reported.
const CONVERGENCE_TIME: Duration = Duration::from_secs(10);

/// An acknowledged write.
#[derive(Clone, Copy)]
struct Write<'a> {
    node: &'a str,
    value: &'a Value,
    at: Duration,
}

/// The number of reads that missed a write, and a description of the first such read.
#[derive(Default)]
struct MissedReads {
    count: u64,
    first_example: String,
}

impl MissedReads {
    fn add(&mut self, key: &Value, write: Write<'_>, reader: &str, read_at: Duration) {
        if self.count == 0 {
            self.first_example = format!(
                "{} acknowledged the write of value {} to key {} at {}, and a read on {reader} at {} did not see it",
                write.node,
                write.value.words(),
                key.words(),
                format_seconds(write.at),
                format_seconds(read_at)
            );
        }
        self.count += 1;
    }
}

/// A summary of the reads on one node.
#[derive(Default)]
struct ReadSummary {
    saw_any_write: bool,
    saw_remote_write: bool,
    /// Reads of keys that had been written on this node. They are all misses if `saw_any_write` is false, and are
    /// ignored otherwise.
    local_misses: MissedReads,
    /// Reads of keys that had been written on another node at least `REPLICATION_TIME` earlier. They are all misses if
    /// `saw_remote_write` is false, and are ignored otherwise.
    remote_misses: MissedReads,
    /// Reads that returned nothing at least `CONVERGENCE_TIME` after a write to the key.
    overdue_misses: MissedReads,
}

pub(super) fn findings(run: &CompletedRun<'_>) -> Vec<Finding> {
    let readers = summarize_reads(run);
    let nodes = run.settings.nodes.iter().enumerate();
    let findings = nodes.filter_map(|(node, name)| {
        let reader = readers.get(name.as_str())?;
        let (misses, summary) =
            if !reader.saw_any_write && reader.local_misses.count >= MIN_MISSED_READS {
                (
                    &reader.local_misses,
                    format!("no read on {name} ever saw a write of another transaction"),
                )
            } else if !reader.saw_remote_write && reader.remote_misses.count >= MIN_MISSED_READS {
                (
                    &reader.remote_misses,
                    format!("no read on {name} ever saw a write from another node"),
                )
            } else if reader.overdue_misses.count > 0 {
                (
                    &reader.overdue_misses,
                    format!("a key was still empty on {name} long after a write"),
                )
            } else {
                return None;
            };
        Some(Finding {
            kind: WarningKind::UnreadableWrites,
            node: Some(node),
            count: misses.count,
            text: format!("{summary}: {}", misses.first_example),
        })
    });
    findings.collect()
}

fn summarize_reads<'a>(run: &CompletedRun<'a>) -> BTreeMap<&'a str, ReadSummary> {
    let mut readers: BTreeMap<&str, ReadSummary> = BTreeMap::new();
    let fault_free = &fault_free_intervals(run);
    // `origins` maps the key and value of each requested write to its node. `first_writes` holds each node's first
    // acknowledged write to each key.
    let mut origins: BTreeMap<(&Value, &Value), &str> = BTreeMap::new();
    let mut first_writes: BTreeMap<&Value, Vec<Write<'_>>> = BTreeMap::new();
    for transaction in run.history.clients().filter(|op| op.f == "txn") {
        let Process::Client(process) = transaction.process else {
            continue;
        };
        let Some(node) = run.settings.node_of(process) else {
            continue;
        };
        let writes = micro_ops(transaction).filter(|micro_op| !micro_op.is_read);
        let Some(invocation) = run.history.invocation(transaction) else {
            origins.extend(writes.map(|micro_op| ((micro_op.key, micro_op.value), node)));
            continue;
        };
        if transaction.kind != Kind::Ok {
            continue;
        }
        let reader = readers.entry(node).or_default();
        let written_keys: BTreeSet<&Value> = writes.clone().map(|write| write.key).collect();
        for read in micro_ops(transaction).filter(|micro_op| micro_op.is_read) {
            // Skip keys that this transaction writes, because its own write may hide the writes of other transactions.
            if written_keys.contains(read.key) {
                continue;
            }
            let values = read_values(read.value);
            reader.saw_any_write |= !values.is_empty();
            reader.saw_remote_write = reader.saw_remote_write
                || values.iter().any(|value| {
                    origins
                        .get(&(read.key, value))
                        .is_some_and(|origin| *origin != node)
                });
            let at = invocation.time;
            let earlier_writes = first_writes.get(read.key).into_iter().flatten();
            let writes_older_than = |age: Duration| {
                earlier_writes
                    .clone()
                    .filter(move |write| had_time_to_propagate(run, fault_free, write.at, at, age))
            };
            if let Some(write) = writes_older_than(Duration::ZERO).find(|write| write.node == node)
            {
                reader.local_misses.add(read.key, *write, node, at);
            }
            if let Some(write) =
                writes_older_than(REPLICATION_TIME).find(|write| write.node != node)
            {
                reader.remote_misses.add(read.key, *write, node, at);
            }
            if let Some(write) = writes_older_than(CONVERGENCE_TIME).find(|_| values.is_empty()) {
                reader.overdue_misses.add(read.key, *write, node, at);
            }
        }
        for micro_op in writes {
            let key_writes = first_writes.entry(micro_op.key).or_default();
            if key_writes.iter().all(|write| write.node != node) {
                key_writes.push(Write {
                    node,
                    value: micro_op.value,
                    at: transaction.time,
                });
            }
        }
    }
    readers
}

/// Returns the intervals in which no fault prevents replication, in chronological order. Partitions that cut no link
/// are ignored.
fn fault_free_intervals(run: &CompletedRun<'_>) -> Vec<Range<Duration>> {
    let mut blocking_faults: Vec<&FaultInterval> = run
        .faults
        .iter()
        .filter(|fault| {
            fault.name != "partition" || fault.blocked.values().any(|senders| !senders.is_empty())
        })
        .collect();
    blocking_faults.sort_by_key(|fault| fault.from);
    let (mut intervals, mut start) = (Vec::new(), Duration::ZERO);
    for fault in blocking_faults {
        if start < fault.from {
            intervals.push(start..fault.from);
        }
        start = start.max(fault.to);
    }
    intervals.push(start..Duration::MAX);
    intervals
}

/// Returns whether a write had enough time to propagate before a read. That requires a fault-free interval between the
/// write and the read that is longer than `age` plus two round trips. Returns `false` if a kill may have erased the
/// write.
fn had_time_to_propagate(
    run: &CompletedRun<'_>,
    fault_free: &[Range<Duration>],
    written_at: Duration,
    read_at: Duration,
    age: Duration,
) -> bool {
    let required_time = age.saturating_add(run.settings.latency.saturating_mul(4));
    let is_long_enough = |from: Duration, to: Duration| {
        to.min(read_at).saturating_sub(from.max(written_at)) > required_time
    };
    let was_killed = || {
        run.faults
            .iter()
            .any(|fault| fault.name == "kill" && fault.overlaps(written_at, read_at))
    };
    // An `age` of zero means a read on the writing node. That needs no replication, so only a kill can hide the write.
    is_long_enough(written_at, read_at)
        && (age.is_zero()
            || fault_free
                .iter()
                .any(|interval| is_long_enough(interval.start, interval.end)))
        && !was_killed()
}
