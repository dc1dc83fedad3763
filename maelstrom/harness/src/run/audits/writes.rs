//! Detects transactional writes that never become readable. The workload's checker cannot detect such writes, because
//! weak consistency models allow every read to return nothing. That checker accepts even a node that never stores or
//! replicates a write.
//!
//! `unreadable-writes` appears in three cases. The 2 s and the 10 s must pass without a fault, and a kill excuses every
//! earlier write.
//!
//! - No read on a node ever saw another transaction's write, although at least 10 reads followed a write on that node.
//! - No read on a node ever saw a write from another node, although at least 10 reads came 2 s or more after one.
//! - A key was still empty 10 s after a write.
//!
//! Replication may just be slower than that, so the recovery check waits for the writes, and withdraws the warning if
//! they arrive. A run on Maelstrom or in a live cluster has no such check.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use crate::cluster::trace::FaultInterval;
use crate::edn::Value;
use crate::history::{Kind, Operation, Process};
use crate::run::observer::Observer;
use crate::run::warning::{Subject, Warning, WarningKind, format_seconds};
use crate::run::workload::{Audit, CompletedRun, DataModel, Effect};

/// A node that never returns written values is reported only after this many of its reads have missed a write. A
/// smaller number of misses could be due to concurrent writes.
const MIN_MISSED_READS: u64 = 10;

/// A write should be readable on other nodes after this much fault-free time. The value is twice the gossip interval of
/// typical solutions.
const REPLICATION_TIME: Duration = Duration::from_secs(2);

/// Once this much fault-free time has passed since a write, its key must have a value on every node. From then on, even
/// a single empty read is reported.
const CONVERGENCE_TIME: Duration = Duration::from_secs(10);

/// A write, with the entry that acknowledged its transaction.
#[derive(Clone, Copy)]
struct Write<'a> {
    node: &'a str,
    value: &'a Value,
    completion: &'a Operation,
}

/// A read of one key in a successful transaction.
#[derive(Clone, Copy)]
struct Read<'a> {
    node: &'a str,
    key: &'a Value,
    invocation: &'a Operation,
}

/// The number of reads that did not return a write.
#[derive(Default)]
struct MissedReads<'a> {
    count: u64,
    /// The first of them that a correct node would not have answered in the same way.
    example: Option<(Write<'a>, Read<'a>)>,
}

impl<'a> MissedReads<'a> {
    /// Counts a read. It is no example if it returned a value that may have replaced the write.
    fn add(&mut self, write: Write<'a>, read: Read<'a>, may_be_replaced: bool) {
        if !may_be_replaced {
            self.example.get_or_insert((write, read));
        }
        self.count += 1;
    }

    /// Returns the warning about the node `name`, which states `problem` and gives the example.
    fn warning(&self, name: &str, problem: String) -> Warning {
        let warning =
            |text| Warning::of_node(WarningKind::UnreadableWrites, name, self.count, text);
        let Some((write, read)) = self.example else {
            return warning(problem);
        };
        let text = format!(
            "{problem}: {} acknowledged the write of value {} to key {} at {}, and a read on {name} at {} did not see it",
            write.node,
            write.value.to_prose(),
            read.key.to_prose(),
            format_seconds(write.completion.time),
            format_seconds(read.invocation.time)
        );
        let subject = Subject::of_operations([write.completion, read.invocation]);
        warning(text).about(subject.with_key(read.key))
    }
}

/// A summary of the reads on one node.
#[derive(Default)]
struct ReadSummary<'a> {
    /// Whether any read returned a value that another transaction had written.
    saw_any_write: bool,
    /// Whether any read returned a value that had been written on another node.
    saw_remote_write: bool,
    /// All reads of keys that had been written on this node, whatever the reads returned. This field is used only if
    /// `saw_any_write` stays false. In that case, every one of these reads missed a write.
    possible_local_misses: MissedReads<'a>,
    /// All reads of keys that had been written on another node at least `REPLICATION_TIME` earlier. This field is used
    /// only if `saw_remote_write` stays false.
    possible_remote_misses: MissedReads<'a>,
    /// Reads that returned nothing at least `CONVERGENCE_TIME` after a write to the key.
    overdue_misses: MissedReads<'a>,
}

impl ReadSummary<'_> {
    /// Returns a warning about the first of the three cases that applies to the node `name`.
    fn finding(&self, name: &str) -> Option<Warning> {
        if !self.saw_any_write && self.possible_local_misses.count >= MIN_MISSED_READS {
            let problem = format!("no read on {name} ever saw a write of another transaction");
            return Some(self.possible_local_misses.warning(name, problem));
        }
        if !self.saw_remote_write && self.possible_remote_misses.count >= MIN_MISSED_READS {
            let problem = format!("no read on {name} ever saw a write from another node");
            return Some(self.possible_remote_misses.warning(name, problem));
        }
        if self.overdue_misses.count > 0 {
            let problem = format!("a key was still empty on {name} long after a write");
            return Some(self.overdue_misses.warning(name, problem));
        }
        None
    }
}

/// The writes of a history, up to the transaction that is being examined.
struct EarlierWrites<'r, 'a> {
    run: &'r CompletedRun<'a>,
    model: DataModel,
    fault_free: Vec<Range<Duration>>,
    /// The invocation of each write's transaction, by key and value.
    writers: BTreeMap<(&'a Value, &'a Value), &'a Operation>,
    /// For each key, the first write that each node acknowledged.
    first_by_key: BTreeMap<&'a Value, Vec<Write<'a>>>,
}

impl<'a> EarlierWrites<'_, 'a> {
    fn record_acknowledgment(&mut self, key: &'a Value, write: Write<'a>) {
        let writes = self.first_by_key.entry(key).or_default();
        if writes.iter().all(|earlier| earlier.node != write.node) {
            writes.push(write);
        }
    }

    /// Compares the `result` of a read with these writes, and updates the summary of its node.
    fn check_read(&self, read: Read<'a>, result: &'a Value, summary: &mut ReadSummary<'a>) {
        let history = self.run.history;
        let values = self.model.values_in(result);
        let writers = || {
            values
                .iter()
                .filter_map(|value| self.writers.get(&(read.key, value)))
        };
        summary.saw_any_write |= !values.is_empty();
        summary.saw_remote_write = summary.saw_remote_write
            || writers().any(|writer| self.run.node_of(writer) != Some(read.node));

        let Some(writes) = self.first_by_key.get(read.key) else {
            return;
        };
        let older_than = |min_age: Duration| {
            writes.iter().copied().filter(move |write| {
                had_time_to_propagate(
                    self.run,
                    &self.fault_free,
                    write.completion.time,
                    read.invocation.time,
                    min_age,
                )
            })
        };
        if let Some(write) = older_than(Duration::ZERO).find(|write| write.node == read.node) {
            summary.possible_local_misses.add(write, read, false);
        }
        if let Some(write) = older_than(REPLICATION_TIME).find(|write| write.node != read.node) {
            let start = history
                .invocation(write.completion)
                .unwrap_or(write.completion);
            let may_be_replaced = self.model == DataModel::TxnRegisters
                && writers().any(|writer| {
                    let completion = history.completion(writer);
                    completion.is_none_or(|end| end.kind == Kind::Info || end.index > start.index)
                });
            summary
                .possible_remote_misses
                .add(write, read, may_be_replaced);
        }
        if values.is_empty()
            && let Some(write) = older_than(CONVERGENCE_TIME).next()
        {
            summary.overdue_misses.add(write, read, false);
        }
    }
}

pub(super) struct UnreadableWrites;

impl Observer for UnreadableWrites {}

impl Audit for UnreadableWrites {
    fn omissions(&self, run: &CompletedRun<'_>) -> Vec<Warning> {
        match run.workload.data_model() {
            Some(model) if model.is_transactional() => unreadable_writes(run, model),
            _ => Vec::new(),
        }
    }
}

fn unreadable_writes(run: &CompletedRun<'_>, model: DataModel) -> Vec<Warning> {
    let summaries = summarize_reads(run, model);
    run.settings
        .nodes
        .iter()
        .filter_map(|name| summaries.get(name.as_str())?.finding(name))
        .collect()
}

fn summarize_reads<'a>(
    run: &CompletedRun<'a>,
    model: DataModel,
) -> BTreeMap<&'a str, ReadSummary<'a>> {
    let mut summaries: BTreeMap<&str, ReadSummary<'_>> = BTreeMap::new();
    let mut earlier = EarlierWrites {
        run,
        model,
        fault_free: fault_free_intervals(run),
        writers: BTreeMap::new(),
        first_by_key: BTreeMap::new(),
    };
    for transaction in run.history.clients() {
        let Process::Client(process) = transaction.process else {
            continue;
        };
        let Some(node) = run.settings.node_of(process) else {
            continue;
        };
        let effects = run.workload.effects(transaction);
        let writes = effects.iter().copied().filter(Effect::is_write);
        let Some(invocation) = run.history.invocation(transaction) else {
            // This entry is itself an invocation.
            earlier
                .writers
                .extend(writes.map(|effect| ((effect.key, effect.value), transaction)));
            continue;
        };
        if transaction.kind != Kind::Ok {
            continue;
        }
        let summary = summaries.entry(node).or_default();
        let written_keys: BTreeSet<&Value> = writes.clone().map(|write| write.key).collect();
        for Effect { key, value, .. } in effects.iter().copied().filter(Effect::is_read) {
            // Skip keys that this transaction writes, because its own write may hide the writes of other transactions.
            if !written_keys.contains(key) {
                earlier.check_read(
                    Read {
                        node,
                        key,
                        invocation,
                    },
                    value,
                    summary,
                );
            }
        }
        for effect in writes {
            let write = Write {
                node,
                value: effect.value,
                completion: transaction,
            };
            earlier.record_acknowledgment(effect.key, write);
        }
    }
    summaries
}

/// Returns the intervals in which no fault prevents replication, in chronological order. A partition counts as a fault
/// only if it cuts at least one link.
fn fault_free_intervals(run: &CompletedRun<'_>) -> Vec<Range<Duration>> {
    let mut blocking_faults: Vec<&FaultInterval> = run
        .faults
        .iter()
        .filter(|fault| {
            fault.name != "partition" || fault.blocked.values().any(|senders| !senders.is_empty())
        })
        .collect();
    blocking_faults.sort_by_key(|fault| fault.from);
    let mut intervals = Vec::new();
    let mut start = Duration::ZERO;
    for fault in blocking_faults {
        if start < fault.from {
            intervals.push(start..fault.from);
        }
        start = start.max(fault.to);
    }
    intervals.push(start..Duration::MAX);
    intervals
}

/// Returns whether a write had enough time to propagate before a read. The required time is `min_age` plus two round
/// trips, and no fault may be active during that time. Returns `false` if a node was killed between the write and the
/// read, because the kill may have erased the write.
fn had_time_to_propagate(
    run: &CompletedRun<'_>,
    fault_free: &[Range<Duration>],
    written_at: Duration,
    read_at: Duration,
    min_age: Duration,
) -> bool {
    let two_round_trips = run.settings.latency.saturating_mul(4);
    let required_time = min_age.saturating_add(two_round_trips);
    let is_long_enough = |from: Duration, to: Duration| {
        to.min(read_at).saturating_sub(from.max(written_at)) > required_time
    };
    let was_any_node_killed = || {
        run.faults
            .iter()
            .any(|fault| fault.name == "kill" && fault.overlaps(written_at, read_at))
    };
    // `min_age` is zero if the read is on the node that executed the write. Such a read needs no replication, so faults
    // other than kills do not matter.
    let had_fault_free_time = || {
        min_age.is_zero()
            || fault_free
                .iter()
                .any(|interval| is_long_enough(interval.start, interval.end))
    };
    is_long_enough(written_at, read_at) && had_fault_free_time() && !was_any_node_killed()
}
