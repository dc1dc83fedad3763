//! A brute-force oracle for Kafka-style logs. Eddy's documentation lists the properties that a log
//! must have, and each method of `Logs` checks one of them.

use rand::RngExt;
use rand_chacha::ChaCha8Rng;

use super::{Case, Span, exists_execution, random_spans, to_edn};
use crate::check::models::Options;
use eddy_checkers::check::Verdict;
use eddy_checkers::history::Kind;

#[derive(Clone, Copy, PartialEq, Eq)]
struct Record {
    key: usize,
    offset: usize,
    message: usize,
}

/// A client operation: a send, a poll, a transaction that does both, or an assignment. An
/// *assignment* selects which logs the process will poll.
#[derive(Clone)]
struct Operation {
    /// The operation's process, time interval and outcome.
    span: Span,
    sent_record: Option<Record>,
    polled_records: Option<Vec<Record>>,
    assignment: Option<Assignment>,
}

#[derive(Clone, Copy)]
struct Assignment {
    /// The number of assigned logs. Their keys are `0..key_count`.
    key_count: usize,
    /// Whether the process goes back to the beginning of each log.
    rewinds: bool,
}

impl Operation {
    fn is_ok(&self) -> bool {
        self.span.outcome == Kind::Ok
    }

    /// Returns the polled records that the client received. The client receives none if the
    /// operation did not succeed.
    fn returned_records(&self) -> impl Iterator<Item = Record> {
        let received = if self.is_ok() {
            self.polled_records.as_ref()
        } else {
            None
        };
        received.into_iter().flatten().copied()
    }

    /// Returns whether this operation sends `record`. Only the key and the message are compared,
    /// not the offset.
    fn is_send_of(&self, record: Record) -> bool {
        self.sent_record.is_some_and(|sent_record| {
            (sent_record.key, sent_record.message) == (record.key, record.message)
        })
    }

    /// Formats the `:f` and `:value` fields. If `include_empty_logs` is true, the result of a poll
    /// also includes the logs that have no new messages.
    fn format_fields(&self, kind: Kind, include_empty_logs: bool) -> String {
        if let Some(Assignment { key_count, rewinds }) = self.assignment {
            let keys = Vec::from_iter(0..key_count);
            return format!(":f :assign :value {keys:?} :seek-to-beginning? {rewinds}");
        }
        let send = self.sent_record.map(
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
            let records = self.returned_records().filter(|record| record.key == key);
            let pairs = Vec::from_iter(records.map(|record| [record.offset, record.message]));
            (include_empty_logs || !pairs.is_empty()).then(|| format!("{key} {pairs:?} "))
        };
        let poll = self.polled_records.as_ref().map(|_| match kind {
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

/// Generates operations by simulating a slightly buggy server. The server occasionally reorders
/// operations, reuses an offset, or returns wrong messages. Most histories end with a poll that
/// reads all logs.
fn generate(rng: &mut ChaCha8Rng) -> Vec<Operation> {
    let mut spans = random_spans(rng, 6);
    if rng.random_bool(0.8) {
        spans.push(Span {
            process: 3,
            start: 100,
            end: 101,
            outcome: Kind::Ok,
        });
    }
    let key_count = rng.random_range(1..=2);
    let max_delay = rng.random_range(1..12);
    spans.sort_by_cached_key(|span| span.start + rng.random_range(0..max_delay));
    let mut stored_records: Vec<Record> = Vec::new();
    let mut positions = [[0; 2]; 4];
    let mut operations = Vec::new();
    for (message, span) in spans.into_iter().enumerate() {
        let position = &mut positions[span.process];
        let mut operation = Operation {
            span,
            sent_record: None,
            polled_records: None,
            assignment: None,
        };
        // The number `action` selects the operation: an assignment (0), a poll (1 to 4), a poll and
        // a send (5), or a send (6 to 9). Process 3 performs only the final poll.
        let action = if span.process == 3 {
            1
        } else {
            rng.random_range(0..10)
        };
        if action == 0 {
            let key_count = rng.random_range(0..=2);
            let rewinds = rng.random_bool(0.5);
            operation.assignment = Some(Assignment { key_count, rewinds });
            *position = [0; 2];
        }
        if (1..=5).contains(&action) {
            let mut polled_records = stored_records.clone();
            polled_records
                .retain(|record| record.offset >= position[record.key] || rng.random_bool(0.1));
            polled_records.retain(|_| rng.random_bool(0.93));
            if rng.random_bool(0.1) {
                polled_records.clear();
            } else if rng.random_bool(0.05) {
                polled_records.push(Record {
                    key: 0,
                    offset: rng.random_range(0..8),
                    message: rng.random_range(0..5),
                });
            }
            for record in &polled_records {
                position[record.key] = record.offset + 1;
            }
            operation.polled_records = Some(polled_records);
        }
        if action >= 5 {
            let key = rng.random_range(0..key_count);
            let last = stored_records.iter().rfind(|record| record.key == key);
            let gap = if rng.random_bool(0.04) {
                0
            } else {
                rng.random_range(1..3)
            };
            let offset = last.map_or(0, |last| last.offset + gap);
            operation.sent_record = Some(Record {
                key,
                offset,
                message,
            });
            if rng.random_bool(if operation.is_ok() { 0.97 } else { 0.5 }) {
                stored_records.extend(operation.sent_record);
            }
        }
        operations.push(operation);
    }
    operations.sort_by_key(|operation| operation.span.start);
    operations
}

/// What the clients observed about the logs.
struct Logs<'a> {
    /// The operations, in invocation order.
    operations: &'a [Operation],
    /// Every record that appeared in the result of a poll or in the acknowledgment of a send.
    seen_records: Vec<Record>,
}

impl Logs<'_> {
    /// Returns whether each offset holds one message, and each message has one offset.
    fn are_offsets_consistent(&self) -> bool {
        self.seen_records.iter().all(|a| {
            let mut same_log = self.seen_records.iter().filter(|b| a.key == b.key);
            same_log.all(|b| (a.offset == b.offset) == (a.message == b.message))
        })
    }

    /// Returns whether the operations can be ordered so that every message is sent before it is
    /// polled. The order must respect real time.
    fn is_causally_consistent(&self) -> bool {
        let spans: Vec<Span> = self
            .operations
            .iter()
            .map(|operation| operation.span)
            .collect();
        exists_execution(
            &spans,
            |a, b| spans[a].precedes(spans[b]),
            |order| {
                let operation = |index: usize| &self.operations[order[index]];
                (0..order.len()).all(|index| {
                    let was_sent =
                        |record| (0..index).any(|earlier| operation(earlier).is_send_of(record));
                    operation(index).returned_records().all(was_sent)
                })
            },
        )
    }

    /// Returns whether the offsets increase when one process sends several messages to one log. Two
    /// sends are compared only if the earlier one was acknowledged.
    fn are_send_offsets_increasing(&self) -> bool {
        let offset = |operation: &Operation| {
            Some(
                self.seen_records
                    .iter()
                    .find(|record| operation.is_send_of(**record))?
                    .offset,
            )
        };
        self.operations.iter().all(|first| {
            let is_later_on_same_log = |second: &&Operation| {
                first.span.precedes_in_session(second.span)
                    && first.sent_record.map(|record| record.key)
                        == second.sent_record.map(|record| record.key)
            };
            let mut later_offsets = self
                .operations
                .iter()
                .filter(is_later_on_same_log)
                .filter_map(offset);
            later_offsets.all(|later_offset| offset(first) < Some(later_offset))
        })
    }

    /// Returns whether `process` polls the log for `key` in order and without gaps. If an
    /// assignment rewinds the log or omits it, the process may start over.
    fn are_polls_consecutive(&self, process: usize, key: usize) -> bool {
        let mut position = None;
        for operation in self
            .operations
            .iter()
            .filter(|operation| operation.span.process == process)
        {
            if operation.span.outcome != Kind::Fail
                && let Some(assignment) = operation.assignment
                && (assignment.rewinds || key >= assignment.key_count)
            {
                position = None;
            }
            for record in operation
                .returned_records()
                .filter(|record| record.key == key)
            {
                let later_records = self
                    .seen_records
                    .iter()
                    .filter(|record| record.key == key && Some(record.offset) > position);
                if position.is_some()
                    && later_records.map(|record| record.offset).min() != Some(record.offset)
                {
                    return false;
                }
                position = Some(record.offset);
            }
        }
        true
    }

    /// Returns whether every seen record appears in some poll. In effect, this checks that no
    /// acknowledged send is lost.
    fn are_all_messages_delivered(&self) -> bool {
        let polled_records = || self.operations.iter().flat_map(Operation::returned_records);
        self.seen_records
            .iter()
            .all(|record| polled_records().any(|polled_record| polled_record == *record))
    }

    /// Returns whether `process` has caught up with its logs. This check applies only if the
    /// process's last assignment rewound the logs and its last three polls were empty. Otherwise
    /// the result is true.
    ///
    /// To have caught up, the process must have reached the offset of every message that was sent
    /// before that assignment.
    fn has_caught_up(&self, process: usize) -> bool {
        let own_operations = Vec::from_iter(
            self.operations
                .iter()
                .filter(|operation| operation.span.process == process),
        );
        let Some(index) = own_operations
            .iter()
            .rposition(|operation| operation.assignment.is_some())
        else {
            return true;
        };
        let Assignment { key_count, rewinds } = own_operations[index].assignment.unwrap();
        let polls = || {
            own_operations[index..].iter().filter(|operation| {
                operation.is_ok()
                    && operation.polled_records.is_some()
                    && operation.sent_record.is_none()
            })
        };
        let empty_polls = polls()
            .rev()
            .take_while(|poll| poll.returned_records().next().is_none());
        let earlier_operations = self
            .operations
            .iter()
            .filter(|operation| operation.span.precedes(own_operations[index].span));
        let mut sent_records = earlier_operations
            .filter_map(|operation| operation.sent_record)
            .filter(|record| record.key < key_count);
        !(rewinds && own_operations[index].is_ok() && empty_polls.count() >= 3)
            || sent_records.all(|sent_record| {
                let mut polled_records = own_operations[index..]
                    .iter()
                    .flat_map(|operation| operation.returned_records());
                polled_records.any(|record| {
                    record.key == sent_record.key && record.offset >= sent_record.offset
                })
            })
    }
}

/// Generates a random history, and computes the verdict that the checker must return for it.
pub(super) fn case(_: &str, _: &Options<'_>, rng: &mut ChaCha8Rng) -> Case {
    let operations = generate(rng);
    let include_empty_logs = rng.random_bool(0.5);
    let successful_operations = operations.iter().filter(|operation| operation.is_ok());
    let logs = Logs {
        operations: &operations,
        seen_records: successful_operations
            .flat_map(|operation| operation.returned_records().chain(operation.sent_record))
            .collect(),
    };
    let is_valid = logs.are_offsets_consistent()
        && logs.is_causally_consistent()
        && logs.are_send_offsets_increasing()
        && logs.are_all_messages_delivered()
        && (0..4).all(|process| {
            logs.has_caught_up(process)
                && (0..2).all(|key| logs.are_polls_consecutive(process, key))
        });
    let spans: Vec<Span> = operations.iter().map(|operation| operation.span).collect();
    Case {
        text: to_edn(&spans, |operation, kind| {
            operations[operation].format_fields(kind, include_empty_logs)
        }),
        verdict: Verdict::from_valid(is_valid),
        // If no send or poll succeeded, the checker has nothing to check.
        may_be_unknown: operations
            .iter()
            .all(|operation| !operation.is_ok() || operation.assignment.is_some()),
    }
}
