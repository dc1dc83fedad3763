//! Parses the transactions of a history into their reads and writes. Each read or write is called a
//! *micro-operation*, or *step*.

use std::collections::BTreeMap;

use super::graph::Node;
use super::order::RealTime;
use crate::check::interner::Interner;
use crate::edn::Value;
use crate::history::{History, Kind, Operation, Process};

/// The number that identifies a key. Keys are numbered in order of first appearance.
pub type Key = u32;

/// A micro-operation: one read or write within a transaction.
#[derive(Clone, Copy, Debug)]
pub struct MicroOp<'h> {
    /// Whether this is a read (`[:r k v]`) rather than a write (`[:append k v]` or `[:w k v]`).
    pub is_read: bool,
    /// The key.
    pub key: Key,
    /// Whether the step is *external*, which means that it interacts with other transactions. A
    /// read is external if it is the transaction's first access to that key. A write is external if
    /// it is the transaction's last write to that key.
    pub is_external: bool,
    /// The value that was read or written. If the transaction's outcome is not `ok`, its reads have
    /// the value `nil`.
    pub value: &'h Value,
}

/// A transaction with its outcome and its steps.
#[derive(Clone, Debug)]
pub struct Transaction<'h> {
    /// The completion, or the invocation if the transaction never completed.
    pub operation: &'h Operation,
    /// The invocation, if the history has it.
    invocation: Option<&'h Operation>,
    /// The outcome: `Ok` (committed), `Fail` (aborted) or `Info` (unknown).
    pub(super) outcome: Kind,
    /// The steps, in order.
    pub micro_ops: Box<[MicroOp<'h>]>,
}

impl<'h> Transaction<'h> {
    /// Returns the invocation, or the completion if the history has no invocation.
    pub(super) fn start_entry(&self) -> &'h Operation {
        self.invocation.unwrap_or(self.operation)
    }

    /// Returns whether the transaction definitely committed.
    pub fn is_ok(&self) -> bool {
        self.outcome == Kind::Ok
    }

    /// Returns whether the transaction definitely aborted.
    pub fn is_failed(&self) -> bool {
        self.outcome == Kind::Fail
    }

    /// Returns the reads, each with its index in `micro_ops`.
    pub fn reads(&self) -> impl Iterator<Item = (usize, &MicroOp<'h>)> {
        self.micro_ops
            .iter()
            .enumerate()
            .filter(|(_, micro_op)| micro_op.is_read)
    }

    /// Returns the writes, each with its index in `micro_ops`.
    pub fn writes(&self) -> impl Iterator<Item = (usize, &MicroOp<'h>)> {
        self.micro_ops
            .iter()
            .enumerate()
            .filter(|(_, micro_op)| !micro_op.is_read)
    }
}

/// Every transaction of a history, in completion order.
#[derive(Clone, Debug, Default)]
pub struct Transactions<'h> {
    /// The transactions. A transaction's index in this list is its `Node` in the dependency graph.
    pub all: Vec<Transaction<'h>>,
    /// The keys as they appear in the history. A `Key` is an index into this list.
    pub keys: Vec<&'h Value>,
}

impl<'h> Transactions<'h> {
    /// Parses the clients' `txn` operations. `write_function` is the name that marks a step as a
    /// write, either `append` or `w`.
    ///
    /// # Errors
    ///
    /// Returns an error that names the first invalid operation. An operation must be a sequence of
    /// steps `[f k v]`, where `f` is `r` or `write_function`. If the outcome is `ok`, the reply
    /// must also have the same steps as the request.
    pub fn parse(history: &'h History, write_function: &str) -> Result<Transactions<'h>, String> {
        let mut parsed = Transactions::default();
        let mut keys = Interner::default();
        let mut latest = LatestAccess::default();
        for operation in history.clients().filter(|op| op.f == "txn") {
            let (invocation, outcome) = match operation.kind {
                Kind::Invoke if history.completion(operation).is_some() => continue,
                Kind::Invoke => (Some(operation), Kind::Info),
                outcome => (history.invocation(operation), outcome),
            };
            // If the completion has no value, use the steps of the invocation.
            let value = match (&operation.value, invocation) {
                (Value::Nil, Some(invocation)) => &invocation.value,
                (value, _) => value,
            };
            let steps = value.as_seq().unwrap_or_default();
            if let (Kind::Ok, Some(invocation)) = (outcome, invocation)
                && !matches_request(steps, invocation.value.as_seq().unwrap_or_default())
            {
                return Err(format!(
                    "operation {} requested {}, but the reply has different steps: {value}. A reply must \
                     repeat the steps of its request, each with the same function, key and written value",
                    operation.index, invocation.value
                ));
            }
            let mut micro_ops = Vec::with_capacity(steps.len());
            for step in steps {
                let Some(micro_op) = parse_step(step, write_function, &mut keys) else {
                    let index = operation.index;
                    return Err(format!(
                        "operation {index} is not a transaction of r and {write_function}: {value}"
                    ));
                };
                micro_ops.push(micro_op);
            }
            latest.mark_external(&mut micro_ops, parsed.all.len(), keys.values.len());
            parsed.all.push(Transaction {
                operation,
                invocation,
                outcome,
                micro_ops: micro_ops.into(),
            });
        }
        parsed.keys = keys.values;
        Ok(parsed)
    }

    /// Returns whether the history records when transactions began.
    pub fn has_invocations(&self) -> bool {
        self.all.iter().any(|txn| txn.invocation.is_some())
    }

    /// Returns the real-time order of the transactions. Failed transactions neither precede nor
    /// follow any other transaction.
    pub fn real_time(&self) -> RealTime {
        // Describe each transaction as a `(start, end)` pair of history indices. A failed
        // transaction gets start index 0 and no end, which makes it concurrent with all other
        // transactions.
        RealTime::new(self.all.iter().map(|txn| match txn.outcome {
            Kind::Ok => (txn.start_entry().index, Some(txn.operation.index)),
            Kind::Fail => (0, None),
            // A transaction with an unknown outcome has no end, because it may take effect after
            // all other transactions.
            Kind::Info | Kind::Invoke => (txn.start_entry().index, None),
        }))
    }

    /// Returns each transaction's predecessor, which is the previous committed transaction of the
    /// same process. The entry is `None` if there is no predecessor, or if the transaction itself
    /// is not known to have committed.
    pub(super) fn session_predecessors(&self) -> Vec<Option<Node>> {
        let mut last_by_process: BTreeMap<Process, Node> = BTreeMap::new();
        let mut predecessors = vec![None; self.all.len()];
        for (node, txn) in self.committed() {
            predecessors[node] = last_by_process.insert(txn.operation.process, node);
        }
        predecessors
    }

    /// Returns the committed transactions with their indices.
    pub fn committed(&self) -> impl Iterator<Item = (usize, &Transaction<'h>)> {
        self.all.iter().enumerate().filter(|(_, txn)| txn.is_ok())
    }
}

/// For each key, the index of the last transaction that accessed the key, and the index of the last
/// transaction that wrote it.
#[derive(Default)]
struct LatestAccess {
    last_accessor: Vec<Option<usize>>,
    last_writer: Vec<Option<usize>>,
}

impl LatestAccess {
    /// Marks the external steps of transaction `txn`.
    fn mark_external(&mut self, micro_ops: &mut [MicroOp<'_>], txn: usize, key_count: usize) {
        self.last_accessor.resize(key_count, None);
        self.last_writer.resize(key_count, None);
        for micro_op in micro_ops.iter_mut() {
            let previous_accessor = self.last_accessor[micro_op.key as usize].replace(txn);
            micro_op.is_external = micro_op.is_read && previous_accessor != Some(txn);
        }
        // Visit the writes in reverse, so that the last write to each key comes first.
        for micro_op in micro_ops
            .iter_mut()
            .rev()
            .filter(|micro_op| !micro_op.is_read)
        {
            let later_writer = self.last_writer[micro_op.key as usize].replace(txn);
            micro_op.is_external = later_writer != Some(txn);
        }
    }
}

/// Returns whether a reply repeats the steps of its request, with the same functions, keys and
/// written values.
fn matches_request(reply: &[Value], request: &[Value]) -> bool {
    let is_same_step = |(reply, request): (&Value, &Value)| match (reply.as_seq(), request.as_seq())
    {
        (Some([f, key, value]), Some([request_f, request_key, request_value])) => {
            let is_read = f.as_keyword().or(f.as_str()) == Some("r");
            f == request_f && key == request_key && (is_read || value == request_value)
        }
        _ => false,
    };
    reply.len() == request.len() && reply.iter().zip(request).all(is_same_step)
}

/// Parses `[f k v]`, and interns its key. `LatestAccess::mark_external` sets `is_external` later.
fn parse_step<'h>(
    step: &'h Value,
    write_function: &str,
    keys: &mut Interner<'h>,
) -> Option<MicroOp<'h>> {
    let [f, key, value] = step.as_seq()? else {
        return None;
    };
    let name = f.as_keyword().or(f.as_str())?;
    let is_read = name == "r";
    if !is_read && name != write_function {
        return None;
    }
    Some(MicroOp {
        is_read,
        key: keys.intern(key) as Key,
        is_external: false,
        value,
    })
}
