//! Formats the anomalies that the checker found in Kafka-style logs. There are two formats: EDN
//! with the same fields as Jepsen's results, and plain text.
//!
//! An `ErrorType` is a kind of anomaly, such as `lost-write`, and an `Anomaly` is one occurrence of
//! it. A `Violation` is an anomaly that concerns the log of a single key. For each error type, the
//! EDN results show a few of the anomalies as *examples*.

use std::collections::BTreeSet;

use super::Counterexample;
use super::anomaly::{Anomalies, Anomaly, ErrorType, Violation, ViolationKind};
use super::cycle::Edge;
use super::order::VersionOrder;
use super::parsed::{Key, Message, OpId, ParsedHistory};
use crate::check::{Contradiction, Finding};
use crate::edn::Value;
use crate::history::Kind;

/// The maximum number of examples per error type, if each example is short.
const SHORT_EXAMPLES_MAX: usize = 32;
/// The maximum number of examples per error type, if each example is long. Cycles and jumps have
/// long examples. In a *jump*, a process skips messages or moves backward in a log.
const LONG_EXAMPLES_MAX: usize = 8;

/// If an operation polled more than this many messages, the results do not show it in full. They
/// show only the messages that are involved in the anomaly, with some context.
const POLLED_MESSAGES_MAX: usize = 1000;
/// The number of messages to show as context on each side of an involved message.
const CONTEXT_MESSAGES: usize = 8;

/// The maximum length of a list in an explanation or a counterexample.
const LISTED_ITEMS_MAX: usize = 8;

/// A summary of all anomalies of one type, with an explanation of the first one.
pub(super) struct ErrorSummary {
    error: ErrorType,
    /// The number of errors.
    count: usize,
    /// The keys on which the errors occur.
    keys: BTreeSet<Key>,
    text: String,
    /// The operations that prove the first anomaly, each identified by the history index of its
    /// completion.
    operations: Vec<usize>,
    /// The affected messages, if the anomaly concerns a single log.
    pub(super) counterexample: Option<Counterexample>,
}

impl ErrorSummary {
    /// Returns the first anomaly as a `Contradiction`: a set of operations whose results conflict.
    pub(super) fn contradiction(&self) -> Contradiction {
        let operations = self.operations.clone();
        let contradiction = Contradiction::new(self.error.name(), self.text.clone(), operations);
        let counterexample = self.counterexample.clone();
        let (key, messages) = counterexample
            .map(|counterexample| (counterexample.key, counterexample.messages))
            .unzip();
        contradiction.about(self.error.category(), key, messages.unwrap_or_default())
    }

    pub(super) fn into_finding(self) -> Finding {
        Finding::new(self.error.name(), self.summary_line(), self.operations)
    }

    fn summary_line(&self) -> String {
        format!("{} ({}): {}", self.error.name(), self.count, self.text)
    }

    /// Returns whether this error type looks like a symptom of `other`. That is the case if this
    /// type affects at least one key, and `other` affects all of those keys too.
    fn is_symptom_of(&self, other: &ErrorSummary) -> bool {
        !self.keys.is_empty() && self.keys.is_subset(&other.keys)
    }
}

/// Formats the summaries as text. The first summary is assumed to describe the root cause, and goes
/// on the first line. The error types that look like its symptoms (see `is_symptom_of`) share the
/// next line. Every other error type gets its own line.
pub(super) fn format_summaries(summaries: &[ErrorSummary]) -> String {
    let Some((root_cause, rest)) = summaries.split_first() else {
        return String::new();
    };
    let (symptoms, independent): (Vec<_>, Vec<_>) = rest
        .iter()
        .partition(|summary| summary.is_symptom_of(root_cause));
    let mut lines = vec![root_cause.summary_line()];
    if !symptoms.is_empty() {
        let names = symptoms
            .iter()
            .map(|summary| format!("{} ({})", summary.error.name(), summary.count));
        lines.push(format!(
            "The same keys also show {}: most likely a consequence of the same bug",
            format_list(names)
        ));
    }
    lines.extend(independent.into_iter().map(ErrorSummary::summary_line));
    lines.join("\n")
}

/// A formatter for the anomalies of one history.
pub(super) struct Report<'a, 'h> {
    pub(super) parsed: &'a ParsedHistory<'h>,
    /// The observed order of the messages in each log, indexed by key.
    pub(super) orders: &'a [VersionOrder],
}

impl Report<'_, '_> {
    /// Returns the entries of the EDN results map, one per error type. An entry contains the error
    /// count and the most informative examples.
    pub(super) fn entries(&self, by_type: &Anomalies) -> Vec<(&'static str, Value)> {
        by_type
            .0
            .iter()
            .map(|(&error, anomalies)| (error.name(), self.error_type_edn(error, anomalies)))
            .collect()
    }

    /// Formats all anomalies of one type as EDN. `anomalies` must not be empty.
    fn error_type_edn(&self, error: ErrorType, anomalies: &[Anomaly]) -> Value {
        let to_edn = |anomaly: &Anomaly| {
            let (edn, _) = self.describe(error, anomaly);
            edn
        };
        let first = &anomalies[0];
        if matches!(first, Anomaly::Unseen(_)) {
            return to_edn(first);
        }
        if error == ErrorType::Unreached {
            return Value::list(anomalies.iter().map(to_edn));
        }
        let examples = match first {
            Anomaly::NoDependencies => to_edn(first),
            _ => Value::list(best_examples(anomalies).into_iter().map(to_edn)),
        };
        Value::map([("count", anomalies.len().into()), ("errs", examples)])
    }

    /// Returns a summary of each error type that makes the run invalid. Likely causes come before
    /// their consequences.
    pub(super) fn summarize(&self, by_type: &Anomalies) -> Vec<ErrorSummary> {
        let mut counts: Vec<(ErrorType, usize)> = by_type.counts().into_iter().collect();
        counts.retain(|(error, _)| error.invalidates());
        // `false` sorts first, so consequences come after causes, and `Unreached` comes last.
        counts.sort_by_key(|(error, _)| (error.is_consequence(), *error == ErrorType::Unreached));
        counts
            .into_iter()
            .filter_map(|(error, count)| self.summarize_type(error, count, &by_type.0[&error]))
            .collect()
    }

    /// Summarizes the anomalies of one type. Returns `None` if there are none.
    fn summarize_type(
        &self,
        error: ErrorType,
        count: usize,
        anomalies: &[Anomaly],
    ) -> Option<ErrorSummary> {
        // Show the anomaly that can be proved from the shortest prefix of the history.
        let first = anomalies.iter().min_by_key(|anomaly| {
            let (ops, _) = self.evidence(anomaly);
            ops.into_iter().max()
        })?;
        let (ops, affected) = self.evidence(first);
        let operations = self.distinct_completion_indices(&ops);
        let counterexample = affected.map(|(key, messages)| Counterexample {
            key: self.key_edn(key),
            messages: messages
                .iter()
                .take(LISTED_ITEMS_MAX)
                .map(|&message| self.message_edn(key, message))
                .collect(),
            operations: operations.clone(),
        });
        let (_, text) = self.describe(error, first);
        Some(ErrorSummary {
            error,
            count,
            keys: anomalies.iter().flat_map(Anomaly::keys).collect(),
            text,
            operations,
            counterexample,
        })
    }

    /// Returns the history index of each operation's completion, in order and without repetition.
    fn distinct_completion_indices(&self, ops: &[OpId]) -> Vec<usize> {
        let mut indices = Vec::new();
        for &op in ops {
            let index = self.parsed.ops[op].completion.index;
            if !indices.contains(&index) {
                indices.push(index);
            }
        }
        indices
    }

    /// Returns the operations that prove an anomaly. If the anomaly concerns a single log, also
    /// returns that log's key and the affected messages.
    fn evidence<'f>(&self, anomaly: &'f Anomaly) -> (Vec<OpId>, Option<(Key, &'f [Message])>) {
        match anomaly {
            Anomaly::Violation(violation) => (
                violation.ops.clone(),
                Some((violation.key, &violation.messages)),
            ),
            Anomaly::Unseen(messages) => {
                let (key, messages) = &messages[0];
                let writers = messages
                    .iter()
                    .take(LISTED_ITEMS_MAX)
                    .map(|&message| self.parsed.writer(*key, message));
                (writers.collect(), Some((*key, messages)))
            }
            Anomaly::Cycle(edges) => (edges.iter().map(|edge| edge.from).collect(), None),
            Anomaly::StronglyConnectedComponent(ops) => (ops.clone(), None),
            Anomaly::NoDependencies => (Vec::new(), None),
        }
    }

    /// Formats an anomaly as EDN and as text.
    fn describe(&self, error: ErrorType, anomaly: &Anomaly) -> (Value, String) {
        match anomaly {
            Anomaly::Violation(violation) => self.describe_violation(error, violation),
            Anomaly::Unseen(messages) => self.describe_unseen(messages),
            Anomaly::Cycle(edges) => self.describe_cycle(error, edges),
            Anomaly::StronglyConnectedComponent(ops) => self.describe_component(error, ops),
            Anomaly::NoDependencies => (
                true.into(),
                "no operation began after another was acknowledged, and nothing was polled, so \
                 nothing was tested"
                    .to_owned(),
            ),
        }
    }

    fn describe_violation(&self, error: ErrorType, violation: &Violation) -> (Value, String) {
        let key = violation.key;
        let messages = &violation.messages;
        let ops = &violation.ops;
        let order = &self.orders[key];
        let key_value = self.key_edn(key);
        let value = self.message_edn(key, messages[0]);
        let values = || {
            messages
                .iter()
                .map(|&message| self.message_edn(key, message))
        };
        let messages_text = self.format_messages_with_outcomes(key, messages);
        let last_op = ops[ops.len() - 1];
        let reader = self.cite_op(last_op);
        let operation_edn = |op: OpId, affected: &[Message]| self.op_to_edn(op, key, affected);
        let mut entries = vec![("key", key_value.clone())];
        let mut add_entry = |name, value: Value| entries.push((name, value));
        let text = match &violation.kind {
            ViolationKind::Conflict { index } => {
                let offset = order.offsets[*index];
                add_entry("offset", offset.into());
                add_entry("index", (*index).into());
                add_entry("values", Value::set(values()));
                format!("key {key_value} has several messages at offset {offset}: {messages_text}")
            }
            ViolationKind::Duplicate { offsets } => {
                add_entry("value", value);
                add_entry("count", offsets.len().into());
                add_entry("offsets", Value::vector(offsets.iter().copied()));
                let offsets = format_list(offsets.iter());
                format!("key {key_value} has message {messages_text} at several offsets: {offsets}")
            }
            ViolationKind::DirtyRead if error == ErrorType::PrecommittedRead => {
                add_entry("value", value.clone());
                add_entry("op", operation_edn(last_op, messages));
                format!("{reader} polled message {value} of key {key_value}, which it sent itself")
            }
            ViolationKind::DirtyRead => {
                add_entry("value", value);
                add_entry("writer", operation_edn(ops[0], messages));
                add_entry("reader", operation_edn(last_op, messages));
                format!(
                    "{reader} polled message {messages_text} of key {key_value}, whose send failed"
                )
            }
            ViolationKind::Lost {
                index,
                max_read_index,
            } => {
                add_entry("value", value);
                add_entry("index", (*index).into());
                add_entry("max-read-index", (*max_read_index).into());
                add_entry("writer", operation_edn(ops[0], messages));
                add_entry(
                    "max-read",
                    operation_edn(last_op, &order.messages_at[*max_read_index]),
                );
                let offset = order.offsets[*max_read_index];
                format!(
                    "no successful poll returned message {messages_text} of key {key_value}, although {reader} reached offset {offset}"
                )
            }
            ViolationKind::Jump { delta } => {
                self.describe_jump(error, violation, *delta, &mut entries)
            }
            ViolationKind::Unreached => {
                let poll = self.parsed.ops[last_op].completion;
                add_entry("poll", poll.index.into());
                add_entry("messages", Value::list(values().take(SHORT_EXAMPLES_MAX)));
                format!(
                    "process {} polled key {key_value} from the beginning to the end, and did not get {messages_text}",
                    poll.process
                )
            }
        };
        (Value::map(entries), text)
    }

    /// Describes how a process skipped messages or moved backward in a log. Returns the text, and
    /// adds the EDN fields to `entries`.
    fn describe_jump(
        &self,
        error: ErrorType,
        violation: &Violation,
        delta: i64,
        entries: &mut Vec<(&str, Value)>,
    ) -> String {
        let key = violation.key;
        let messages = &violation.messages;
        let ops = &violation.ops;
        let order = &self.orders[key];
        let [first, second] = [0, 1].map(|i| self.parsed.ops[ops[i]].completion);
        let describe_position = |message: Message| {
            let offset = order
                .offset_of(message)
                .expect("only known offsets are compared");
            format!(
                "offset {offset} (message {})",
                self.message_edn(key, message)
            )
        };
        let verb = match error {
            ErrorType::NonmonotonicSend
            | ErrorType::IntNonmonotonicSend
            | ErrorType::IntSendSkip => "sent to",
            _ => "polled",
        };
        let second_op = if second.index == first.index {
            String::new()
        } else {
            format!(" in operation {}", second.index)
        };
        let mut text = format!(
            "process {} {verb} key {} at {} in operation {}, then at {}{second_op}",
            first.process,
            self.key_edn(key),
            describe_position(messages[0]),
            first.index,
            describe_position(messages[1])
        );
        entries.push(("delta", delta.into()));
        if error != ErrorType::PollSkip {
            let values = messages
                .iter()
                .map(|&message| self.message_edn(key, message));
            entries.push(("values", Value::vector(values)));
        }
        if delta > 1 {
            let skipped_indices = order.indices_between(messages[0], messages[1]);
            let skipped = order.representative[skipped_indices.clone()]
                .iter()
                .map(|&message| self.message_edn(key, message));
            let names = format_list(skipped.clone());
            text += &match &order.offsets[skipped_indices] {
                [only] => format!("; offset {only} (message {names}) was skipped"),
                offsets => format!(
                    "; offsets {}..{} (messages {names}) were skipped",
                    offsets[0],
                    offsets[offsets.len() - 1]
                ),
            };
            entries.push(("skipped", Value::list(skipped)));
        } else {
            text += ", which is not a later offset";
        }
        if order.messages_at.iter().any(|messages| messages.len() > 1) {
            text += " (the key's offsets conflict, so this process may have seen others)";
        }
        let mut operations = ops.iter().map(|&op| self.op_to_edn(op, key, messages));
        entries.push(if ops[0] == ops[1] {
            ("op", operations.next().into())
        } else {
            ("ops", Value::vector(operations))
        });
        text
    }

    /// Formats the messages that no poll returned, both as EDN and as text. The EDN has the form
    /// `{:time ns :unseen {key count} :messages {key (message …)}}`.
    fn describe_unseen(&self, unseen: &[(Key, Vec<Message>)]) -> (Value, String) {
        let by_key = |value_of: &dyn Fn(Key, &[Message]) -> Value| {
            let entries = unseen
                .iter()
                .map(|(key, messages)| (self.key_edn(*key), value_of(*key, messages)));
            Value::Map(entries.collect())
        };
        let messages = by_key(&|key, messages| {
            let examples = messages.iter().take(SHORT_EXAMPLES_MAX);
            Value::list(examples.map(|&message| self.message_edn(key, message)))
        });
        let last_transaction = self
            .parsed
            .ops
            .iter()
            .rfind(|op| op.kind == Kind::Ok && op.is_transaction());
        let time = last_transaction.map(|op| op.completion.time.as_nanos() as i128);
        let edn = Value::map([
            ("time", time.into()),
            ("unseen", by_key(&|_, messages| messages.len().into())),
            ("messages", messages),
        ]);
        let key_texts = unseen.iter().take(LISTED_ITEMS_MAX).map(|(key, messages)| {
            let messages = self.format_messages_with_outcomes(*key, messages);
            format!("key {}: {messages}", self.key_edn(*key))
        });
        let key_texts: Vec<String> = key_texts.collect();
        let more = match unseen.len() - key_texts.len() {
            0 => String::new(),
            omitted => format!("; and {omitted} more keys"),
        };
        let key_texts = key_texts.join("; ");
        (
            edn,
            format!("no successful poll ever returned: {key_texts}{more}"),
        )
    }

    fn describe_cycle(&self, error: ErrorType, edges: &[Edge]) -> (Value, String) {
        let completion_edn = |op: OpId| self.parsed.ops[op].completion.to_edn();
        let nodes = edges.iter().chain(&edges[..1]).map(|edge| edge.from);
        let (steps, texts): (Vec<Value>, Vec<String>) =
            edges.iter().map(|edge| self.describe_edge(edge)).unzip();
        let edn = Value::map([
            ("cycle", Value::vector(nodes.map(completion_edn))),
            ("steps", Value::list(steps)),
            ("type", Value::keyword(error.name())),
        ]);
        (edn, texts.join("; "))
    }

    /// Formats one edge of a cycle as EDN and as text.
    fn describe_edge(&self, edge: &Edge) -> (Value, String) {
        let from = self.cite_op(edge.from);
        let to = self.cite_op(edge.to);
        let Some((key, message)) = edge.message else {
            let invocation = self.parsed.ops[edge.to].invocation;
            let edn = Value::map([
                ("type", Value::keyword("realtime")),
                ("a'", self.parsed.ops[edge.from].completion.to_edn()),
                ("b", invocation.to_edn()),
            ]);
            return (edn, format!("{from} ended before {to} began"));
        };
        let message_value = self.message_edn(key, message);
        let key_value = self.key_edn(key);
        let text =
            format!("{from} sent message {message_value} of key {key_value}, which {to} polled");
        let edn = Value::map([
            ("type", Value::keyword("wr")),
            ("key", key_value),
            ("value", message_value),
        ]);
        (edn, text)
    }

    fn describe_component(&self, error: ErrorType, ops: &[OpId]) -> (Value, String) {
        let (violated_model, edges): (_, &[&str]) = match error {
            ErrorType::Pl2CycleExists => ("read-committed", &["union", "ww", "wr"]),
            _ => ("strong-read-committed", &["union", "ww", "wr", "realtime"]),
        };
        let index = |op: &OpId| self.parsed.ops[*op].completion.index;
        let edges = edges.iter().map(|edge| Value::keyword(*edge));
        let edn = Value::map([
            ("type", Value::keyword(error.name())),
            ("not", Value::keyword(violated_model)),
            ("subgraph", Value::vector(edges)),
            ("scc-size", ops.len().into()),
            ("scc", Value::set(ops.iter().map(|op| index(op).into()))),
        ]);
        let text = format!(
            "{} operations form a cycle, including operation {}",
            ops.len(),
            index(&ops[0])
        );
        (edn, text)
    }

    fn key_edn(&self, key: Key) -> Value {
        self.parsed.key(key).clone()
    }

    fn message_edn(&self, key: Key, message: Message) -> Value {
        self.parsed.message(key, message).clone()
    }

    /// Lists the messages, and states the outcome of each message's send operation. For example:
    /// `7 (acknowledged in operation 12), 8 (refused in operation 14)`.
    fn format_messages_with_outcomes(&self, key: Key, messages: &[Message]) -> String {
        format_list(messages.iter().map(|&message| {
            let writer = &self.parsed.ops[self.parsed.writer(key, message)];
            let outcome = match writer.kind {
                Kind::Ok => "acknowledged",
                Kind::Fail => "refused",
                Kind::Info | Kind::Invoke => "sent, outcome unknown,",
            };
            let message = self.parsed.message(key, message);
            format!(
                "{message} ({outcome} in operation {})",
                writer.completion.index
            )
        }))
    }

    /// Formats a reference to an operation, such as `operation 12 (process 3)`.
    fn cite_op(&self, op: OpId) -> String {
        let completion = self.parsed.ops[op].completion;
        format!(
            "operation {} (process {})",
            completion.index, completion.process
        )
    }

    /// Returns an operation as EDN. If the operation is a very large poll, the result keeps only
    /// the `affected` messages of `key` and the messages around them.
    fn op_to_edn(&self, op: OpId, key: Key, affected: &[Message]) -> Value {
        let op = &self.parsed.ops[op];
        let polled_count: usize = op.polls.iter().map(|(_, records)| records.len()).sum();
        if polled_count <= POLLED_MESSAGES_MAX {
            return op.completion.to_edn();
        }
        let records: Vec<_> = op
            .polls
            .iter()
            .filter(|(polled_key, _)| *polled_key == key)
            .flat_map(|(_, records)| records)
            .collect();
        let kept_records = records.iter().enumerate().filter(|(position, _)| {
            let window = position.saturating_sub(CONTEXT_MESSAGES)
                ..records.len().min(position + CONTEXT_MESSAGES + 1);
            records[window]
                .iter()
                .any(|record| affected.contains(&record.message))
        });
        let pairs = kept_records.map(|(_, record)| {
            Value::vector([record.offset.into(), self.message_edn(key, record.message)])
        });
        let logs = Value::Map([(self.key_edn(key), Value::vector(pairs))].into());
        let mut trimmed = op.completion.clone();
        trimmed.value = Value::vector([Value::vector([Value::keyword("poll"), logs])]);
        trimmed.to_edn()
    }
}

/// Selects the examples to show. All `anomalies` must have the same error type. This function
/// prefers the largest jumps, the shortest cycles, and the smallest conflicts and duplicates. (In a
/// *conflict*, several messages share one offset.)
fn best_examples(anomalies: &[Anomaly]) -> Vec<&Anomaly> {
    let mut examples: Vec<&Anomaly> = anomalies.iter().collect();
    examples.sort_by_key(|anomaly| match anomaly {
        Anomaly::Violation(violation) => match &violation.kind {
            ViolationKind::Conflict { .. } => violation.messages.len() as i64,
            ViolationKind::Duplicate { offsets } => offsets.len() as i64,
            ViolationKind::Jump { delta } => *delta,
            _ => 0,
        },
        Anomaly::Cycle(edges) => edges.len() as i64,
        _ => 0,
    });
    match &anomalies[0] {
        Anomaly::Violation(violation) => match violation.kind {
            ViolationKind::Jump { delta: 2.. } => {
                // The largest skips are at the end.
                let omitted = examples.len().saturating_sub(LONG_EXAMPLES_MAX);
                examples.drain(..omitted);
            }
            ViolationKind::Jump { .. } => examples.truncate(LONG_EXAMPLES_MAX),
            _ => examples.truncate(SHORT_EXAMPLES_MAX),
        },
        _ => examples.truncate(LONG_EXAMPLES_MAX),
    }
    examples
}

fn format_list(items: impl ExactSizeIterator<Item = impl ToString>) -> String {
    let omitted = items.len().saturating_sub(LISTED_ITEMS_MAX);
    let mut items: Vec<String> = items
        .take(LISTED_ITEMS_MAX)
        .map(|item| item.to_string())
        .collect();
    if omitted > 0 {
        items.push(format!("{omitted} more"));
    }
    items.join(", ")
}
