//! Detects values that reached a node although no message could have carried them, for example through a shared file.
//!
//! The check uses only the [causal past](CausalPast) of a reply: the client requests from which a chain of messages
//! leads to that reply. It never uses the content of messages, so it works for any encoding. The drawback is that nodes
//! can share state undetected if they also exchange messages often enough.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use super::txn::{micro_ops, read_values};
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

/// Compares each operation's result with the writes in its client's causal past.
#[derive(Default)]
pub(super) struct SideChannelCheck {
    /// `None` if the check is disabled for this run.
    model: Option<DataModel>,
    /// The requests that wrote each value, by key and value. Set elements are stored under the key `nil`.
    writers: foldhash::HashMap<Value, foldhash::HashMap<Value, Vec<Request>>>,
    /// The requests that added to a counter.
    additions: Vec<Request>,
    /// The nodes whose final counter read has been checked. Each node is identified by its entry in the vector clock
    /// (see `Request::entry_index`), which several nodes share in a large cluster. Only the first read per entry is checked,
    /// because each check scans all additions.
    checked_entries: BTreeSet<usize>,
    count: u64,
    first: Option<Leak>,
}

/// A read that depends on a write outside of its causal past.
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

    /// Records the writes of an operation that a client sends to `node`.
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
        // Ignore the value 0. Many languages return 0 for a missing entry, so a read of 0 does not suggest a side
        // channel.
        if value.as_int() == Some(0) {
            return;
        }
        let writers_by_value = self.writers.entry(key.clone()).or_default();
        let writers = writers_by_value.entry(value.clone()).or_default();
        // Keep only the first write on each node. A causal past that includes a later write also includes the first.
        if writers
            .iter()
            .all(|writer| writer.entry_index() != request.entry_index())
        {
            writers.push(request);
        }
    }

    /// Checks the result of an operation on `node`. `past` is the causal past of the client after it received the
    /// reply.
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
                .find_map(|read| self.find_leaked_value(read.key, read_values(read.value), past)),
            _ => None,
        };
        if let Some((value_description, write)) = leak {
            self.count += 1;
            self.first.get_or_insert(Leak {
                node,
                read: op.index,
                value_description,
                write,
            });
        }
    }

    /// Finds the first of `values` that was written only outside `past`. Returns a description of the value, and one of
    /// the requests that wrote it. Values that nobody wrote are skipped, because they indicate a different bug.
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
        let mut description = format!("value {}", short_excerpt(&value.words()));
        if !key.is_nil() {
            description += &format!(" of key {}", short_excerpt(&key.words()));
        }
        Some((description, writers[0]))
    }

    /// Checks whether a final counter read returned a correct sum that the additions in `past` cannot explain. If so,
    /// returns a description of the sum, together with an addition outside `past`. Incorrect sums are left to the
    /// workload's checker.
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
                // An addition on another node is optional in the sum. A chain of messages leads from it to the reader,
                // but those messages need not have carried the addition.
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

    pub fn finding(&self, history: &History, nodes: &[String]) -> Option<Finding> {
        let leak = self.first.as_ref()?;
        let (read, write) = (history.get(leak.read)?, history.get(leak.write.operation)?);
        let (reader, writer) = (&nodes[leak.node], &nodes[leak.write.node]);
        Some(Finding {
            kind: WarningKind::SideChannel,
            node: None,
            count: self.count,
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

/// Adds a delta to a range of possible sums. If `is_certain` is false, the range also keeps the sums without the delta.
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

/// Returns each key of a poll with its records, which are pairs of an offset and a message.
fn polled_records(poll: &Operation) -> impl Iterator<Item = (&Value, &[Value])> {
    let micro_ops = poll.value.as_seq().unwrap_or_default().iter();
    micro_ops
        .filter_map(|micro_op| as_pair(micro_op)?.1.as_map())
        .flat_map(|logs| logs.iter())
        .filter_map(|(key, records)| Some((key, records.as_seq()?)))
}
