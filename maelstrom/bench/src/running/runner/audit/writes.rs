//! Detects transactional writes that never become readable. Weak consistency models allow a read to return nothing, so
//! the checker accepts even a node that stores or replicates nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use super::txn::{returned, steps};
use super::{CompletedRun, Finding, WarningKind, seconds};
use crate::edn::Value;
use crate::history::{Kind, Process};
use crate::trace::FaultInterval;

/// The minimum number of stale reads needed to report that a node never returns written values. With fewer stale reads,
/// concurrent writes may be the explanation.
const READS_MIN: u64 = 10;

/// The fault-free time after which a write should be readable on other nodes. It is twice the gossip interval of
/// typical solutions.
const REPLICATION: Duration = Duration::from_secs(2);

/// The fault-free time after a write beyond which even one empty read of the key is reported.
const CONVERGENCE: Duration = Duration::from_secs(10);

/// An acknowledged write.
#[derive(Clone, Copy)]
struct Write<'a> {
    node: &'a str,
    value: &'a Value,
    at: Duration,
}

/// The number of reads that missed a write, and a description of the first such read.
#[derive(Default)]
struct Misses {
    count: u64,
    first: String,
}

impl Misses {
    fn add(&mut self, key: &Value, write: Write<'_>, reader: &str, read_at: Duration) {
        if self.count == 0 {
            self.first = format!(
                "{} acknowledged the write of value {} to key {} at {}, and a read on {reader} at {} did not see it",
                write.node,
                write.value.words(),
                key.words(),
                seconds(write.at),
                seconds(read_at)
            );
        }
        self.count += 1;
    }
}

/// A summary of the reads on one node.
#[derive(Default)]
struct Reader {
    saw_any_write: bool,
    saw_remote_write: bool,
    /// Reads of keys that had been written on this node.
    local: Misses,
    /// Reads of keys that had been written on another node at least `REPLICATION` earlier.
    remote: Misses,
    /// Reads that returned nothing at least `CONVERGENCE` after a write to the key.
    overdue: Misses,
}

pub(super) fn findings(run: &CompletedRun<'_>) -> Vec<Finding> {
    let readers = readers(run);
    let nodes = run.settings.nodes.iter().enumerate();
    let findings = nodes.filter_map(|(node, name)| {
        let reader = readers.get(name.as_str())?;
        let (misses, summary) = if !reader.saw_any_write && reader.local.count >= READS_MIN {
            (
                &reader.local,
                format!("no read on {name} ever saw a write of another transaction"),
            )
        } else if !reader.saw_remote_write && reader.remote.count >= READS_MIN {
            (
                &reader.remote,
                format!("no read on {name} ever saw a write from another node"),
            )
        } else if reader.overdue.count > 0 {
            (
                &reader.overdue,
                format!("a key was still empty on {name} long after a write"),
            )
        } else {
            return None;
        };
        Some(Finding {
            kind: WarningKind::UnreadableWrites,
            node: Some(node),
            count: misses.count,
            text: format!("{summary}: {}", misses.first),
        })
    });
    findings.collect()
}

fn readers<'a>(run: &CompletedRun<'a>) -> BTreeMap<&'a str, Reader> {
    let mut readers: BTreeMap<&str, Reader> = BTreeMap::new();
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
        let writes = steps(transaction).filter(|step| !step.is_read);
        let Some(invocation) = run.history.invocation(transaction) else {
            origins.extend(writes.map(|step| ((step.key, step.value), node)));
            continue;
        };
        if transaction.kind != Kind::Ok {
            continue;
        }
        let reader = readers.entry(node).or_default();
        let written_keys: BTreeSet<&Value> = writes.clone().map(|write| write.key).collect();
        for read in steps(transaction).filter(|step| step.is_read) {
            // A transaction's own write may hide the writes of other transactions.
            if written_keys.contains(read.key) {
                continue;
            }
            let values = returned(read.value);
            reader.saw_any_write |= !values.is_empty();
            reader.saw_remote_write = reader.saw_remote_write
                || values.iter().any(|value| {
                    origins
                        .get(&(read.key, value))
                        .is_some_and(|origin| *origin != node)
                });
            let at = invocation.time;
            let earlier = first_writes.get(read.key).into_iter().flatten();
            let older_than = |age: Duration| {
                earlier
                    .clone()
                    .filter(move |write| has_settled(run, fault_free, write.at, at, age))
            };
            if let Some(write) = older_than(Duration::ZERO).find(|write| write.node == node) {
                reader.local.add(read.key, *write, node, at);
            }
            if let Some(write) = older_than(REPLICATION).find(|write| write.node != node) {
                reader.remote.add(read.key, *write, node, at);
            }
            if let Some(write) = older_than(CONVERGENCE).find(|_| values.is_empty()) {
                reader.overdue.add(read.key, *write, node, at);
            }
        }
        for step in writes {
            let key_writes = first_writes.entry(step.key).or_default();
            if key_writes.iter().all(|write| write.node != node) {
                key_writes.push(Write {
                    node,
                    value: step.value,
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
    let mut obstacles: Vec<&FaultInterval> = run
        .faults
        .iter()
        .filter(|fault| {
            fault.name != "partition" || fault.blocked.values().any(|senders| !senders.is_empty())
        })
        .collect();
    obstacles.sort_by_key(|fault| fault.from);
    let (mut intervals, mut start) = (Vec::new(), Duration::ZERO);
    for fault in obstacles {
        if start < fault.from {
            intervals.push(start..fault.from);
        }
        start = start.max(fault.to);
    }
    intervals.push(start..Duration::MAX);
    intervals
}

/// Returns whether a write had enough time to propagate before a read. That requires one fault-free interval of `age`
/// plus two round trips between the write and the read. Returns `false` if a kill may have erased the write.
fn has_settled(
    run: &CompletedRun<'_>,
    fault_free: &[Range<Duration>],
    written: Duration,
    read: Duration,
    age: Duration,
) -> bool {
    let needed = age.saturating_add(run.settings.latency.saturating_mul(4));
    let suffices =
        |from: Duration, to: Duration| to.min(read).saturating_sub(from.max(written)) > needed;
    let was_killed = || {
        run.faults
            .iter()
            .any(|fault| fault.name == "kill" && fault.is_between(written, read))
    };
    // An `age` of zero means a read on the writing node. That needs no replication, so only a kill can hide the write.
    suffices(written, read)
        && (age.is_zero()
            || fault_free
                .iter()
                .any(|interval| suffices(interval.start, interval.end)))
        && !was_killed()
}
