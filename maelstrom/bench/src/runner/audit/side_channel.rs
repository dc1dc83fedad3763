//! Detects side channels between nodes, such as a shared file. A value has *leaked* through a side channel if it
//! reached a node although no message could have carried it there.
//!
//! The check relies only on the [causal past](CausalPast) of each reply. A client request is in that causal past if a
//! chain of messages leads from the request to the reply. A causal past is stored as a vector clock with one *entry*
//! per node. In a large cluster, several nodes share an entry.
//!
//! The check never looks at the content of messages, so it works for any encoding. The drawback is that the check
//! misses a side channel if the nodes also exchange messages often, because those messages could have carried the
//! value.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use super::txn::{micro_ops, values_in_read};
use super::{Finding, WarningKind, format_seconds, short_excerpt};
use crate::edn::Value;
use crate::history::{History, Kind, Operation};
use crate::net::{CausalPast, Request};

/// The data model of a workload, which determines how operations write and return values.
#[derive(Clone, Copy, PartialEq)]
enum DataModel {
    Set,
    Counter,
    Log,
    Register,
    Transactions,
}

/// Checks that every value in a reply was written by a request in the reply's causal past.
#[derive(Default)]
pub(super) struct SideChannelCheck {
    /// `None` if the check is disabled for this run.
    model: Option<DataModel>,
    /// The requests that wrote each value, by key and value. Set elements are stored under the key `nil`.
    writers: foldhash::HashMap<Value, foldhash::HashMap<Value, Vec<Request>>>,
    /// The requests that added to a counter.
    additions: Vec<Request>,
    /// The nodes on which a final read of the counter has been checked, identified by their vector clock entries.
    /// Checking a read requires a scan of all additions, so only one read per entry is checked.
    checked_entries: BTreeSet<usize>,
    leak_count: u64,
    first_leak: Option<Leak>,
}

/// A read that observed a write from outside the read's causal past.
struct Leak {
    node: usize,
    /// The index of the read's completion in the history.
    read: usize,
    /// A description of the returned value, such as `value 7 of key 2`.
    value_description: String,
    write: Request,
}

impl SideChannelCheck {
    /// Creates the check for the named workload. The check is disabled for workloads that store no values.
    pub fn new(workload: &str) -> SideChannelCheck {
        let model = match workload {
            "broadcast" | "g-set" => Some(DataModel::Set),
            "g-counter" | "pn-counter" => Some(DataModel::Counter),
            "kafka" => Some(DataModel::Log),
            "lin-kv" => Some(DataModel::Register),
            "txn-rw-register" | "txn-list-append" => Some(DataModel::Transactions),
            _ => None,
        };
        SideChannelCheck {
            model,
            ..SideChannelCheck::default()
        }
    }

    /// Records the writes in `invocation`, which a client sends to `node`.
    pub fn record_invocation(&mut self, node: usize, invocation: &Operation) {
        let request = Request {
            node,
            operation: invocation.index,
        };
        let value = &invocation.value;
        match (self.model, &*invocation.f) {
            (None, _) | (_, "read") => {}
            (Some(DataModel::Set), _) => self.add_writer(&Value::Nil, value, request),
            (Some(DataModel::Counter), _) => self.additions.push(request),
            (Some(DataModel::Register), f) => match (f, as_pair(value)) {
                ("cas", Some((key, cas_values))) => {
                    let new_value =
                        as_pair(cas_values).map_or(cas_values, |(_, new_value)| new_value);
                    self.add_writer(key, new_value, request);
                }
                (_, Some((key, value))) => self.add_writer(key, value, request),
                (_, None) => {}
            },
            (Some(DataModel::Log | DataModel::Transactions), _) => {
                for write in micro_ops(invocation).filter(|micro_op| !micro_op.is_read) {
                    self.add_writer(write.key, write.value, request);
                }
            }
        }
    }

    fn add_writer(&mut self, key: &Value, value: &Value, request: Request) {
        // Ignore the value 0. In many languages, looking up a missing key returns 0, so a read of 0 is not evidence of
        // a side channel.
        if value.as_int() == Some(0) {
            return;
        }
        let writers_by_value = self.writers.entry(key.clone()).or_default();
        let writers = writers_by_value.entry(value.clone()).or_default();
        // Keep only the first write per vector clock entry, which usually means per node. Later writes are redundant: a
        // causal past that includes one of them also includes the first write.
        if writers
            .iter()
            .all(|writer| writer.entry_index() != request.entry_index())
        {
            writers.push(request);
        }
    }

    /// Checks the result of an operation on `node`. `past` is the client's causal past after it has received the reply.
    pub fn record_completion(
        &mut self,
        node: usize,
        op: &Operation,
        past: &CausalPast,
        history: &History,
    ) {
        let Some(model) = self.model.filter(|_| op.kind == Kind::Ok) else {
            return;
        };
        let leak = match (model, &*op.f) {
            (DataModel::Set, "read") => self.find_leaked_value(
                &Value::Nil,
                op.value.as_seq().unwrap_or_default().iter(),
                past,
            ),
            (DataModel::Counter, "read") if op.is_final() => {
                self.find_leaked_sum(node, op, past, history)
            }
            (DataModel::Register, "read") => as_pair(&op.value)
                .and_then(|(key, value)| self.find_leaked_value(key, [value], past)),
            (DataModel::Log, "poll") => polled_records(op).find_map(|(key, records)| {
                let messages = records.iter().filter_map(|record| Some(as_pair(record)?.1));
                self.find_leaked_value(key, messages, past)
            }),
            (DataModel::Transactions, _) => micro_ops(op)
                .filter(|micro_op| micro_op.is_read)
                .find_map(|read| {
                    self.find_leaked_value(read.key, values_in_read(read.value), past)
                }),
            _ => None,
        };
        if let Some((value_description, write)) = leak {
            self.leak_count += 1;
            self.first_leak.get_or_insert(Leak {
                node,
                read: op.index,
                value_description,
                write,
            });
        }
    }

    /// Returns the first leaked value among `values`. A value has leaked if all requests that wrote it are outside
    /// `past`. The returned pair holds a description of the value and a request that wrote the value. A value that
    /// nobody wrote is skipped, because it indicates a different bug.
    fn find_leaked_value<'a>(
        &self,
        key: &Value,
        values: impl IntoIterator<Item = &'a Value>,
        past: &CausalPast,
    ) -> Option<(String, Request)> {
        let writers_by_value = self.writers.get(key)?;
        let (value, writers) = values
            .into_iter()
            .filter_map(|value| Some((value, writers_by_value.get(value)?)))
            .find(|(_, writers)| !writers.iter().any(|&writer| past.includes(writer)))?;
        let mut description = format!("value {}", short_excerpt(&value.to_prose()));
        if !key.is_nil() {
            description += &format!(" of key {}", short_excerpt(&key.to_prose()));
        }
        Some((description, writers[0]))
    }

    /// Checks whether a final read of the counter returned a leaked sum. A correct sum has leaked if the additions in
    /// `past` cannot explain it. An incorrect sum is ignored here, because the workload's checker already reports it.
    ///
    /// The returned pair holds a description of the sum and one of the additions outside `past`.
    fn find_leaked_sum(
        &mut self,
        node: usize,
        read: &Operation,
        past: &CausalPast,
        history: &History,
    ) -> Option<(String, Request)> {
        let reader = Request {
            node,
            operation: read.index,
        };
        if !self.checked_entries.insert(reader.entry_index()) {
            return None;
        }
        let (mut correct_sums, mut explainable_sums) = (0..=0, 0..=0);
        let mut unseen_addition = None;
        for &addition in &self.additions {
            let invocation = history.get(addition.operation)?;
            let delta = i128::from(invocation.value.as_int()?);
            let outcome = history
                .completion(invocation)
                .map(|completion| completion.kind);
            if outcome == Some(Kind::Fail) || delta == 0 {
                continue;
            }
            let is_acknowledged = outcome == Some(Kind::Ok);
            add_delta(&mut correct_sums, delta, is_acknowledged);
            if past.includes(addition) {
                // If this addition happened on another node, the sum may or may not include it. A chain of messages
                // leads from the addition to the reader, but those messages may have carried only unrelated data.
                add_delta(
                    &mut explainable_sums,
                    delta,
                    is_acknowledged && addition.node == node,
                );
            } else {
                unseen_addition.get_or_insert(addition);
            }
        }
        let sum = i128::from(read.value.as_int()?);
        let write = unseen_addition
            .filter(|_| correct_sums.contains(&sum) && !explainable_sums.contains(&sum))?;
        Some((format!("the correct sum {sum}"), write))
    }

    /// Returns a warning that describes the first leak, or `None` if nothing leaked.
    pub fn finding(&self, history: &History, nodes: &[String]) -> Option<Finding> {
        let leak = self.first_leak.as_ref()?;
        let (read, write) = (history.get(leak.read)?, history.get(leak.write.operation)?);
        let (reader, writer) = (&nodes[leak.node], &nodes[leak.write.node]);
        Some(Finding {
            kind: WarningKind::SideChannel,
            node: None,
            count: self.leak_count,
            text: format!(
                "operation {} on {reader} at {} returned {}, but no chain of messages led to {reader} from the {} on \
                 {writer} at {} (operation {}). Unless {reader} guessed, the nodes share a file, a socket or \
                 memory. They may communicate only by messages",
                read.index,
                format_seconds(read.time),
                leak.value_description,
                write.f,
                format_seconds(write.time),
                write.index,
            ),
        })
    }
}

/// Adds `delta` to a range of possible sums. If `is_certain` is false, the addition may not have happened, so the new
/// range covers the sums both with and without `delta`.
fn add_delta(sums: &mut RangeInclusive<i128>, delta: i128, is_certain: bool) {
    let (low, high) = if is_certain {
        (delta, delta)
    } else {
        (delta.min(0), delta.max(0))
    };
    *sums = sums.start() + low..=sums.end() + high;
}

fn as_pair(value: &Value) -> Option<(&Value, &Value)> {
    match value.as_seq()? {
        [first, second] => Some((first, second)),
        _ => None,
    }
}

/// Returns each polled key with its records. A record is an `[offset message]` pair.
fn polled_records(poll: &Operation) -> impl Iterator<Item = (&Value, &[Value])> {
    let micro_ops = poll.value.as_seq().unwrap_or_default().iter();
    micro_ops
        .filter_map(|micro_op| as_pair(micro_op)?.1.as_map())
        .flat_map(|logs| logs.iter())
        .filter_map(|(key, records)| Some((key, records.as_seq()?)))
}
