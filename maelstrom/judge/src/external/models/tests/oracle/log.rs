//! The brute-force oracle for Kafka-style logs. It checks the properties that Eddy's documentation
//! lists: agreement on each log's content, causality, order within each process, and delivery.

use rand::RngExt;
use rand_chacha::ChaCha8Rng;

use super::{Case, Span, any_execution, spans, to_edn};
use crate::check::Verdict;
use crate::external::models::Options;
use crate::history::Kind;

#[derive(Clone, Copy, PartialEq, Eq)]
struct Record {
    key: usize,
    offset: usize,
    message: usize,
}

/// An operation that sends a message, polls, does both, or assigns logs to its consumer.
#[derive(Clone)]
struct Operation {
    span: Span,
    sent: Option<Record>,
    polled: Option<Vec<Record>>,
    assignment: Option<Assignment>,
}

#[derive(Clone, Copy)]
struct Assignment {
    /// The logs with the keys `0..key_count` are assigned.
    keys: usize,
    seeks: bool,
}

impl Operation {
    fn is_ok(&self) -> bool {
        self.span.outcome == Kind::Ok
    }

    /// Returns the records that a successful poll returned.
    fn records(&self) -> impl Iterator<Item = Record> {
        self.polled
            .iter()
            .flatten()
            .copied()
            .filter(|_| self.is_ok())
    }

    fn sends(&self, record: Record) -> bool {
        self.sent
            .is_some_and(|sent| (sent.key, sent.message) == (record.key, record.message))
    }

    /// Formats the `:f` and `:value` fields. If `lists_empty_logs` is true, a poll also lists the
    /// logs that have no new messages.
    fn fields(&self, kind: Kind, lists_empty_logs: bool) -> String {
        if let Some(Assignment { keys, seeks }) = self.assignment {
            let keys = Vec::from_iter(0..keys);
            return format!(":f :assign :value {keys:?} :seek-to-beginning? {seeks}");
        }
        let send = self.sent.map(
            |Record {
                 key,
                 offset,
                 message,
             }| match kind {
                Kind::Ok => format!("[:send {key} [{offset} {message}]]"),
                _ => format!("[:send {key} {message}]"),
            },
        );
        let log = |key| {
            let records = self.records().filter(|it| it.key == key);
            let pairs = Vec::from_iter(records.map(|it| [it.offset, it.message]));
            (lists_empty_logs || !pairs.is_empty()).then(|| format!("{key} {pairs:?} "))
        };
        let poll = self.polled.as_ref().map(|_| match kind {
            Kind::Ok => format!("[:poll {{{}}}]", String::from_iter((0..2).filter_map(log))),
            _ => "[:poll]".to_owned(),
        });
        let f = match (&send, &poll) {
            (Some(_), Some(_)) => "txn",
            (Some(_), None) => "send",
            _ => "poll",
        };
        format!(
            ":f :{f} :value [{}]",
            String::from_iter(poll.into_iter().chain(send))
        )
    }
}

/// Generates the operations of a server that mostly works: it may reorder operations, reuse an
/// offset, or return wrong messages. Most histories end with a poll that reads all logs.
fn generate(rng: &mut ChaCha8Rng) -> Vec<Operation> {
    let mut spans = spans(rng, 6);
    if rng.random_bool(0.8) {
        spans.push(Span {
            process: 3,
            start: 100,
            end: 101,
            outcome: Kind::Ok,
        });
    }
    let (keys, delay) = (rng.random_range(1..=2), rng.random_range(1..12));
    spans.sort_by_cached_key(|span| span.start + rng.random_range(0..delay));
    let (mut stored, mut positions) = (Vec::<Record>::new(), [[0; 2]; 4]);
    let mut operations = Vec::new();
    for (message, span) in spans.into_iter().enumerate() {
        let position = &mut positions[span.process];
        let mut operation = Operation {
            span,
            sent: None,
            polled: None,
            assignment: None,
        };
        let choice = if span.process == 3 {
            1
        } else {
            rng.random_range(0..10)
        };
        if choice == 0 {
            let (keys, seeks) = (rng.random_range(0..=2), rng.random_bool(0.5));
            operation.assignment = Some(Assignment { keys, seeks });
            *position = [0; 2];
        }
        if (1..=5).contains(&choice) {
            let mut polled = stored.clone();
            polled.retain(|it| it.offset >= position[it.key] || rng.random_bool(0.1));
            polled.retain(|_| rng.random_bool(0.93));
            if rng.random_bool(0.1) {
                polled.clear();
            } else if rng.random_bool(0.05) {
                polled.push(Record {
                    key: 0,
                    offset: rng.random_range(0..8),
                    message: rng.random_range(0..5),
                });
            }
            polled
                .iter()
                .for_each(|it| position[it.key] = it.offset + 1);
            operation.polled = Some(polled);
        }
        if choice >= 5 {
            let key = rng.random_range(0..keys);
            let last = stored.iter().rfind(|it| it.key == key);
            let gap = if rng.random_bool(0.04) {
                0
            } else {
                rng.random_range(1..3)
            };
            let offset = last.map_or(0, |last| last.offset + gap);
            operation.sent = Some(Record {
                key,
                offset,
                message,
            });
            if rng.random_bool(if operation.is_ok() { 0.97 } else { 0.5 }) {
                stored.extend(operation.sent);
            }
        }
        operations.push(operation);
    }
    operations.sort_by_key(|it| it.span.start);
    operations
}

/// The operations in invocation order, and every record that a client saw.
struct Logs<'a> {
    operations: &'a [Operation],
    seen_records: Vec<Record>,
}

impl Logs<'_> {
    /// Returns whether each offset holds one message, and each message has one offset.
    fn offsets_agree(&self) -> bool {
        self.seen_records.iter().all(|a| {
            let mut same_log = self.seen_records.iter().filter(|b| a.key == b.key);
            same_log.all(|b| (a.offset == b.offset) == (a.message == b.message))
        })
    }

    /// Returns whether the operations have an order that respects real time, and in which every
    /// message is sent before it is polled.
    fn are_causal(&self) -> bool {
        let spans: Vec<Span> = self.operations.iter().map(|it| it.span).collect();
        any_execution(
            &spans,
            |a, b| spans[a].precedes(spans[b]),
            |order| {
                let operation = |at: usize| &self.operations[order[at]];
                (0..order.len()).all(|at| {
                    let was_sent = |record| (0..at).any(|earlier| operation(earlier).sends(record));
                    operation(at).records().all(was_sent)
                })
            },
        )
    }

    /// Returns whether each process's sends to a log have increasing offsets. A send is compared
    /// only with earlier sends that were acknowledged.
    fn sends_ascend(&self) -> bool {
        let offset = |it: &Operation| {
            Some(
                self.seen_records
                    .iter()
                    .find(|record| it.sends(**record))?
                    .offset,
            )
        };
        self.operations.iter().all(|first| {
            let is_later = |second: &&Operation| {
                first.span.precedes_in_session(second.span)
                    && first.sent.map(|it| it.key) == second.sent.map(|it| it.key)
            };
            let mut later = self.operations.iter().filter(is_later).filter_map(offset);
            later.all(|later| offset(first) < Some(later))
        })
    }

    /// Returns whether a process reads a log in order and without gaps, until the log is unassigned
    /// or rewound.
    fn polls_are_consecutive(&self, process: usize, key: usize) -> bool {
        let mut position = None;
        for operation in self
            .operations
            .iter()
            .filter(|it| it.span.process == process)
        {
            let assignment = operation
                .assignment
                .filter(|_| operation.span.outcome != Kind::Fail);
            if assignment.is_some_and(|it| it.seeks || key >= it.keys) {
                position = None;
            }
            for record in operation.records().filter(|it| it.key == key) {
                let later = self
                    .seen_records
                    .iter()
                    .filter(|it| it.key == key && Some(it.offset) > position);
                if position.is_some() && later.map(|it| it.offset).min() != Some(record.offset) {
                    return false;
                }
                position = Some(record.offset);
            }
        }
        true
    }

    /// Returns whether each acknowledged message appears in some poll.
    fn are_delivered(&self) -> bool {
        let polled = || self.operations.iter().flat_map(Operation::records);
        self.seen_records
            .iter()
            .all(|record| polled().any(|it| it == *record))
    }

    /// Returns whether a process has polled past every message that was sent before the process's
    /// last `assign` operation. This is required only if that operation rewound the logs and the
    /// process ends with three empty polls.
    fn has_caught_up(&self, process: usize) -> bool {
        let own_operations = Vec::from_iter(
            self.operations
                .iter()
                .filter(|it| it.span.process == process),
        );
        let Some(at) = own_operations
            .iter()
            .rposition(|it| it.assignment.is_some())
        else {
            return true;
        };
        let Assignment { keys, seeks } = own_operations[at].assignment.unwrap();
        let polls = || {
            own_operations[at..]
                .iter()
                .filter(|it| it.is_ok() && it.polled.is_some() && it.sent.is_none())
        };
        let empty_polls = polls().rev().take_while(|it| it.records().next().is_none());
        let earlier = self
            .operations
            .iter()
            .filter(|it| it.span.precedes(own_operations[at].span));
        let mut sent = earlier.filter_map(|it| it.sent).filter(|it| it.key < keys);
        !(seeks && own_operations[at].is_ok() && empty_polls.count() >= 3)
            || sent.all(|sent| {
                let mut polled = own_operations[at..].iter().flat_map(|it| it.records());
                polled.any(|it| it.key == sent.key && it.offset >= sent.offset)
            })
    }
}

pub(super) fn case(_: &str, _: &Options<'_>, rng: &mut ChaCha8Rng) -> Case {
    let (operations, lists_empty_logs) = (generate(rng), rng.random_bool(0.5));
    let successful = operations.iter().filter(|it| it.is_ok());
    let logs = Logs {
        operations: &operations,
        seen_records: successful
            .flat_map(|it| it.records().chain(it.sent))
            .collect(),
    };
    let is_valid = logs.offsets_agree()
        && logs.are_causal()
        && logs.sends_ascend()
        && logs.are_delivered()
        && (0..4).all(|process| {
            logs.has_caught_up(process)
                && (0..2).all(|key| logs.polls_are_consecutive(process, key))
        });
    let spans: Vec<Span> = operations.iter().map(|it| it.span).collect();
    Case {
        text: to_edn(&spans, |operation, kind| {
            operations[operation].fields(kind, lists_empty_logs)
        }),
        verdict: Verdict::from_valid(is_valid),
        may_be_unknown: operations
            .iter()
            .all(|it| !it.is_ok() || it.assignment.is_some()),
    }
}
