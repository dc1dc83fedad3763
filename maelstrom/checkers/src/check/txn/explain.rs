//! Formats transactional anomalies as text and as EDN. For a dependency cycle, the output gives the
//! reason for each edge.
//!
//! A *version* of a key is identified by a value. A register's version is the value in the
//! register. A list's version is the last element of the list.

use std::time::Duration;

use super::anomaly::Anomaly;
use super::graph::{Dependencies, Link, Node, Relation};
use super::search::Cycle;
use super::transaction::{MicroOp, Transaction, Transactions};
use super::words::format_transaction;
use crate::edn::Value;
use crate::history::{Operation, describe_key};

/// The type of the objects that the transactions read and write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DataType {
    /// Lists, to which elements are appended.
    List,
    /// Registers, which hold the last value written.
    Register,
}

impl DataType {
    /// Returns the placeholder that the EDN results use for a key's initial version.
    fn initial_version(self) -> Value {
        match self {
            DataType::List => Value::keyword("elle.list-append/init"),
            DataType::Register => Value::Nil,
        }
    }
}

/// One example of an anomaly.
#[derive(Clone, Debug)]
pub(super) struct Example {
    /// The example in EDN, as it appears in the results.
    pub edn: Value,
    /// The example as text. It may have several lines, and has no trailing newline.
    pub text: String,
    /// A one-sentence summary, if there is one.
    pub summary: Option<String>,
    /// The indices of the operations that prove the anomaly.
    pub operations: Vec<usize>,
    /// The key and the versions that the anomaly involves, or `None` if the anomaly is not about
    /// one particular key.
    pub subject: Option<(Value, Vec<Value>)>,
    /// The edges of the dependency cycle, in order. The list is empty if the anomaly is not a
    /// cycle.
    pub cycle: Vec<Dependency>,
}

impl Example {
    /// Creates an example that is not a cycle.
    pub(super) fn new(edn: Value, text: String, operations: Vec<usize>) -> Example {
        Example {
            edn,
            text,
            summary: None,
            operations,
            subject: None,
            cycle: Vec::new(),
        }
    }

    /// Creates an example of an anomalous read. `value` is the formatted result of the read.
    /// `extra_fields` are added to the EDN. `contradicted_fact` completes the sentence "it read
    /// this value, but ...".
    pub(super) fn for_read(
        txns: &Transactions<'_>,
        txn: &Transaction<'_>,
        (read, value): (&MicroOp<'_>, String),
        extra_fields: Vec<(&str, Value)>,
        contradicted_fact: String,
    ) -> Example {
        let operation = txn.operation;
        let key = txns.keys[read.key as usize];
        let text = format!(
            "operation {} did {}\nit read {} as {value}, but {contradicted_fact}",
            operation.index,
            format_transaction(&operation.value),
            describe_key(key),
        );
        let summary = format!(
            "a transaction read {value} from key {}, but {contradicted_fact}",
            key.to_prose()
        );
        let micro_op = Value::vector([Value::keyword("r"), key.clone(), read.value.clone()]);
        let entries = [("op", operation.to_edn()), ("mop", micro_op)];
        let edn = Value::map(entries.into_iter().chain(extra_fields));
        Example {
            summary: Some(summary),
            ..Example::new(edn, text, vec![operation.index])
        }
    }

    /// Sets the key and the versions that the anomaly involves.
    pub(super) fn with_subject(self, key: &Value, versions: Vec<Value>) -> Example {
        Example {
            subject: Some((key.clone(), versions)),
            ..self
        }
    }

    /// Adds an operation to the list of operations that prove the anomaly. For example, the
    /// evidence for an anomalous read may include the operation that wrote the value.
    pub(super) fn with_evidence(mut self, operation: usize) -> Example {
        self.operations.insert(0, operation);
        self
    }
}

/// A dependency between two transactions of a cycle, with its evidence.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[doc(hidden)]
pub struct Dependency {
    /// The history index of the first transaction. This is the index of its completion, or of its
    /// invocation if it never completed.
    pub first: usize,
    /// The history index of the second transaction, which depends on the first.
    second: usize,
    /// The kind of dependency: `ww`, `wr`, `rw`, `process` or `realtime`.
    pub relation: &'static str,
    /// The key that causes the dependency, or `None` for process and real-time order.
    pub key: Option<Value>,
    /// The version that the first transaction wrote or read. It is `None` for the initial version,
    /// and for process and real-time order.
    pub version: Option<Value>,
    /// The next version of the key, which the second transaction wrote. It is `None` if that
    /// transaction only read the key.
    pub next: Option<Value>,
    /// The positions of the two micro-operations (steps) that cause the dependency: one in the
    /// first transaction, and one in the second. This field is `None` for process and real-time
    /// order.
    pub steps: Option<(usize, usize)>,
    /// A human-readable reason for the dependency. It refers to the transactions of the cycle as
    /// `T1`, `T2` and so on.
    reason: String,
}

/// Explains dependency cycles. For each edge, the explainer finds the operations that caused the
/// dependency.
pub(super) struct Explainer<'a, 'h> {
    /// The transactions.
    pub txns: &'a Transactions<'h>,
    /// Provides the data dependencies (`ww`, `wr` and `rw`) between the transactions.
    pub dependencies: &'a dyn Dependencies<'h>,
    /// The type of the objects that the transactions read and write.
    pub data_type: DataType,
}

impl<'h> Explainer<'_, 'h> {
    /// Describes a cycle with the reason for each of its edges.
    pub(super) fn explain_cycle(&self, cycle: &Cycle) -> Example {
        let operations = cycle
            .nodes
            .iter()
            .map(|&node| self.txns.all[node].operation);
        let txn_lines = (1..).zip(operations.clone()).map(|(number, operation)| {
            let process = operation.process;
            let index = operation.index;
            let micro_ops = format_transaction(&operation.value);
            format!("T{number}: {micro_ops} (operation {index}, process {process})")
        });
        let mut lines: Vec<String> = txn_lines.collect();
        let length = cycle.nodes.len();
        let mut dependencies = Vec::new();
        let mut edges_edn = Vec::new();
        for first in 0..length {
            let second = (first + 1) % length;
            let (dependency, edge_edn) = self.explain_edge(cycle, first, second);
            let order = format!("T{} < T{} because", first + 1, second + 1);
            let reason = &dependency.reason;
            lines.push(match second {
                0 => format!("but {order} {reason}: a contradiction"),
                _ => format!("{order} {reason};"),
            });
            dependencies.push(dependency);
            edges_edn.push(edge_edn);
        }
        let first_operation = operations.clone().take(1);
        let cycle_edn = operations
            .clone()
            .chain(first_operation)
            .map(Operation::to_edn);
        let name = Anomaly::Cycle(cycle.class).name();
        let edn = Value::map([
            ("cycle", Value::vector(cycle_edn)),
            ("steps", Value::list(edges_edn)),
            ("type", Value::keyword(name)),
        ]);
        let operations = operations.map(|op| op.index).collect();
        Example {
            cycle: dependencies,
            ..Example::new(edn, lines.join("\n"), operations)
        }
    }

    /// Returns the dependency between two adjacent transactions of a cycle, both as a struct and as
    /// EDN. `first` and `second` are positions in the cycle.
    fn explain_edge(&self, cycle: &Cycle, first: usize, second: usize) -> (Dependency, Value) {
        let relation = cycle.relations[first];
        let [a, b] = [first, second].map(|position| format!("T{}", position + 1));
        let [first, second] = [first, second].map(|position| cycle.nodes[position]);
        let [first_txn, second_txn] = [first, second].map(|node| &self.txns.all[node]);
        let mut dependency = Dependency {
            first: first_txn.operation.index,
            second: second_txn.operation.index,
            relation: relation.name(),
            key: None,
            version: None,
            next: None,
            steps: None,
            reason: String::new(),
        };
        let mut edn_entries = vec![("type", Value::keyword(relation.name()))];
        match relation {
            Relation::Process => {
                let process = second_txn.operation.process;
                dependency.reason = format!("process {process} did {a} before {b}");
                edn_entries.push(("process", process.to_edn()));
            }
            Relation::Realtime => {
                let end = first_txn.operation;
                let start = second_txn.start_entry();
                dependency.reason = match format_distinct_times(end.time, start.time) {
                    Some([end, start]) => {
                        format!("{a} had ended at {end} s, before {b} began at {start} s")
                    }
                    None => format!("{a} had ended before {b} began"),
                };
                edn_entries.extend([("a'", end.to_edn()), ("b", start.to_edn())]);
            }
            Relation::Ww | Relation::Wr | Relation::Rw => {
                let link = self.find_link(first, second, relation);
                let key = self.txns.keys[link.key as usize];
                let version = link.version.cloned();
                dependency.reason = self.format_reason(&a, &b, &link);
                dependency.key = Some(key.clone());
                dependency.version = version.clone().filter(|version| !version.is_nil());
                dependency.next = link.next.cloned();
                dependency.steps = Some((link.first.step(), link.second.step()));
                edn_entries.extend([
                    ("key", key.clone()),
                    ("value", version.unwrap_or(self.data_type.initial_version())),
                    ("a-mop-index", link.first.step().into()),
                    ("b-mop-index", link.second.step().into()),
                ]);
                edn_entries.extend(link.next.map(|next| ("value'", next.clone())));
            }
        }
        (dependency, Value::map(edn_entries))
    }

    /// Returns the `Link` between two transactions. A link is a data dependency, together with its
    /// key and versions.
    fn find_link(&self, first: Node, second: Node, relation: Relation) -> Link<'h> {
        let mut matching_link = None;
        self.dependencies.links_to(second, &mut |link| {
            if link.first.node() == first && link.relation == relation {
                matching_link.get_or_insert(link);
            }
        });
        matching_link.expect("every link of the graph has evidence")
    }

    /// Explains a data dependency. `a` and `b` are the labels of the two transactions, such as
    /// `T1`.
    fn format_reason(&self, a: &str, b: &str, link: &Link<'h>) -> String {
        let key = describe_key(self.txns.keys[link.key as usize]);
        // `link.next` is `None` only for a `wr` dependency, whose text does not mention the next
        // version.
        let [version, next] = [link.version, link.next].map(|value| value.unwrap_or(&Value::Nil));
        match (self.data_type, link.relation) {
            (DataType::List, Relation::Ww) => {
                format!("{a} appended {version} to {key}, and {b} appended {next} after it")
            }
            (DataType::List, Relation::Wr) => {
                format!("{a} appended {version} to {key}, and {b} read a list that ends with it")
            }
            (DataType::List, _) if version.is_nil() => {
                format!("{a} read {key} as empty, and did not see {b} append {next}")
            }
            (DataType::List, _) => format!(
                "{a} read {key} up to element {version}, and did not see {b} append {next} after it"
            ),
            (DataType::Register, Relation::Ww) => {
                format!("{a} wrote value {version} to {key}, and {b} overwrote it with {next}")
            }
            (DataType::Register, Relation::Wr) => {
                format!("{a} wrote value {version} to {key}, and {b} read it")
            }
            (DataType::Register, _) if version.is_nil() => {
                format!("{a} found {key} empty, and did not see {b} write value {next}")
            }
            (DataType::Register, _) => {
                format!("{a} read value {version} from {key}, and {b} overwrote it with {next}")
            }
        }
    }
}

/// Formats two times in seconds, with enough decimals to distinguish them. Returns `None` if
/// `first` is not earlier than `second`.
fn format_distinct_times(first: Duration, second: Duration) -> Option<[String; 2]> {
    [3, 6, 9]
        .into_iter()
        .map(|decimals| [first, second].map(|time| format!("{:.decimals$}", time.as_secs_f64())))
        .find(|[a, b]| first < second && a != b)
}
