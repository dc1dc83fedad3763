//! Finds out why a read of a counter returned a wrong value.
//!
//! The *error* is the value of the wrong read minus the sum of the acknowledged additions. A cause must explain the
//! sign of the error. For example, losing a positive addition cannot explain a read that is too high. A cause that
//! involves messages between nodes must also explain the exact value of the wrong read.
//!
//! A *service* is one of Maelstrom's key-value stores, and an *access* is a read or write of a key in a service. The
//! *reading node* is the node that served the wrong read.

use std::collections::BTreeMap;

use serde_json::Value as Json;

use super::{Cause, Draft, Finding, Row, service};
use crate::check::counter::CounterAnalysis;
use crate::explanation::Tone;
use crate::explanation::access::Access;
use crate::explanation::records::{Records, amount, to_history_time};
use crate::explanation::story::{Story, add_access};
use crate::history::{Kind, Operation};
use crate::trace::{EndpointRole, MessageRow, role, scalars};
use crate::values::is_reply;

/// A wrong read, and the additions of the run.
struct WrongRead<'a> {
    draft: Draft<'a>,
    records: &'a Records<'a>,
    read: &'a Operation,
    /// The name of the reading node.
    node: String,
    /// The value of the read minus the sum of the acknowledged additions.
    error: i128,
    /// The invocations of the additions that may have taken effect.
    adds: Vec<&'a Operation>,
}

/// Runs each detector on a wrong read. A detector that finds no cause contributes `None`.
pub(super) fn causes<'a>(draft: &Draft<'a>, read: &Operation) -> Vec<Option<Finding<'a>>> {
    let records = draft.records;
    let Some(analysis) = records.results.workload_as::<CounterAnalysis>() else {
        return Vec::new();
    };
    let adds = records.history.pairs().filter(|(add, completion)| {
        add.f == "add"
            && amount(add) != 0
            && completion.is_none_or(|completion| completion.kind != Kind::Fail)
    });
    let wrong_read = WrongRead {
        draft: draft.clone(),
        records,
        read: records.operation(read.index),
        node: records.node(read),
        error: amount(read) - analysis.certain,
        adds: adds.map(|(add, _)| add).collect(),
    };
    let loss_matches_error_sign =
        |add: &&&Operation| wrong_read.loss_matches_error_sign(amount(add));
    let any_loss_matches_error_sign = wrong_read
        .adds
        .iter()
        .any(|add| loss_matches_error_sign(&add));
    vec![
        service::detect_lost_update(draft, |story, write| wrong_read.undoes_add(story, write)),
        wrong_read
            .adds
            .iter()
            .filter(loss_matches_error_sign)
            .find_map(|add| service::detect_ignored_refusal(draft, add)),
        any_loss_matches_error_sign
            .then(|| service::detect_stale_read(draft, read))
            .flatten(),
        wrong_read.detect_lowered_count(),
        wrong_read.detect_double_write(),
        wrong_read.deltas_by_field().values().find_map(|deltas| {
            wrong_read
                .detect_double_count(deltas)
                .or_else(|| wrong_read.detect_dropped_additions(deltas))
        }),
        wrong_read.detect_own_additions_only(),
        Some(wrong_read.last_events()),
    ]
}

/// Returns the number that was read or written. A key that does not exist yet counts as 0.
fn numeric_value(access: &Access) -> Option<i128> {
    access
        .value
        .as_i64()
        .or(access.value.is_null().then_some(0))
        .map(i128::from)
}

/// An amount that may represent one or more additions. Another node sent it to the reading node in the message `row`.
/// `amount` is the sum of the numbers in one field of that message.
#[derive(Clone, Copy)]
struct Delta {
    row: Row,
    amount: i128,
}

impl<'a> WrongRead<'a> {
    /// Returns whether losing an addition of `amount` would cause an error with the observed sign. To ask the same
    /// about counting an addition twice, negate `amount`.
    fn loss_matches_error_sign(&self, amount: i128) -> bool {
        amount.signum() == -self.error.signum()
    }

    /// Returns the sum of the additions that clients sent to the reading node.
    fn own_sum(&self) -> i128 {
        let own_adds = self
            .adds
            .iter()
            .filter(|add| self.records.node(add) == self.node);
        own_adds.map(|add| amount(add)).sum()
    }

    /// Returns whether an overwrite undid an addition.
    ///
    /// A node may legitimately overwrite its own sum. If both writes come from the same node, this method therefore
    /// requires more evidence: each written value must equal the node's preceding read plus a single addition.
    fn undoes_add(&self, story: &Story<'_>, write: &Access) -> bool {
        let base = |write| story.read_before(self.records, write);
        let change = |read: Option<&Access>, write: &Access| {
            Some(numeric_value(write)? - numeric_value(read?)?)
        };
        let is_single_add = |read: Option<&Access>, write: &Access| {
            self.adds.iter().any(|add| {
                change(read, write) == Some(amount(add)) && write.belongs_to(self.records, add)
            })
        };
        let matches_error_sign = match change(base(story.stored), story.stored) {
            Some(lost_amount) => self.loss_matches_error_sign(lost_amount),
            None => self
                .adds
                .iter()
                .any(|add| self.loss_matches_error_sign(amount(add))),
        };
        matches_error_sign
            && self.may_hold_count(story.stored)
            && self.may_hold_count(write)
            && (story.stored.node != write.node
                || is_single_add(base(story.stored), story.stored)
                    && is_single_add(base(write), write))
    }

    /// Returns whether the written value could be a count. Some writes store no count: a node may write a random value
    /// to seq-kv to make its next read fresh.
    fn may_hold_count(&self, write: &Access) -> bool {
        let max_count: i128 = self.adds.iter().map(|add| amount(add).abs()).sum();
        scalars(&write.value).any(|value| {
            value
                .as_i64()
                .is_some_and(|count| i128::from(count).abs() <= max_count)
        })
    }

    /// Returns the reading node's last read among `accesses`, up to the wrong read.
    fn last_service_read<'x>(&self, accesses: &'x [Access]) -> Option<&'x Access> {
        let table = self.records.table;
        accesses.iter().rfind(|it| {
            it.is_read
                && table.endpoints[it.node] == self.node
                && to_history_time(table.rows[it.reply].sent_us) <= self.read.time
        })
    }

    /// Detects a write that lowered a count in a service, although clients only increase the counter.
    fn detect_lowered_count(&self) -> Option<Finding<'a>> {
        if self.error >= 0 || self.adds.iter().any(|add| amount(add) < 0) {
            return None;
        }
        let total = |access: &Access| -> i128 {
            scalars(&access.value)
                .filter_map(Json::as_i64)
                .map(i128::from)
                .sum()
        };
        Story::of_overwrites(self.records)
            .filter(|(story, write)| {
                total(write) < total(story.stored)
                    && self.may_hold_count(story.stored)
                    && self.may_hold_count(write)
            })
            .find_map(|(story, write)| {
                let read = self
                    .last_service_read(story.accesses)
                    .filter(|read| read.reply > write.reply)?;
                let finding = Story {
                    read: Some(read),
                    ..story
                }
                .tell(&self.draft);
                // A node that keeps its count in memory repairs its own key with the next write.
                let may_be_repaired = write.node == story.stored.node
                    && total(read) >= total(story.stored)
                    && finding.cause != Some(Cause::OverwroteAfterRestart);
                (!may_be_repaired).then_some(finding)
            })
    }

    /// Selects the last acknowledged addition on another node, and that node's next message with data to the reading node.
    fn last_update(&self) -> Option<Draft<'a>> {
        let (records, table) = (self.records, self.records.table);
        let add = self
            .adds
            .iter()
            .rfind(|add| records.node(add) != self.node && records.ok_completion(add).is_some())?;
        let request = records.request_row(add)?;
        let writer = &table.rows[request];
        let update = table.rows[request..].iter().find(|row| {
            row.src == writer.dest
                && table.ends(row)[1] == self.node
                && Some(row.sent_us) >= writer.received_us
                && !is_reply(table, row)
                && !table.data(row).is_empty()
        })?;
        let mut draft = self.draft.clone();
        draft.add_operation(add, Tone::Plain);
        draft.add_quoted_message(update, Tone::Plain);
        Some(draft)
    }

    /// Selects the events for a wrong sum without a cause: the last kill, and the last write of a count that the reading
    /// node read, with that node's last read of it. Without a service, selects the last update from another node.
    fn last_events(&self) -> Finding<'a> {
        let story = self
            .records
            .accesses()
            .iter()
            .filter_map(|accesses| {
                let stored = accesses
                    .iter()
                    .rfind(|it| !it.is_read)
                    .filter(|it| self.may_hold_count(it))?;
                Some(Story {
                    read: Some(self.last_service_read(accesses)?),
                    ..Story::new(accesses, stored)
                })
            })
            .max_by_key(|story| {
                (
                    story
                        .read
                        .is_some_and(|read| read.value != story.stored.value),
                    story.stored.reply,
                )
            });
        let mut draft = story.map_or_else(
            || self.last_update().unwrap_or_else(|| self.draft.clone()),
            |story| story.events(&self.draft),
        );
        if let Some(kill) = self
            .records
            .faults
            .iter()
            .rfind(|fault| fault.name == "kill")
        {
            draft.add_fault(kill, None);
        }
        draft.without_cause()
    }

    /// Detects that a node wrote one addition to a service twice. For example, the node increased a key by 3 twice, but
    /// its clients added 3 only once. Assumes that each write to a key applies one addition.
    fn detect_double_write(&self) -> Option<Finding<'a>> {
        let (records, table) = (self.records, self.records.table);
        records.accesses().iter().find_map(|accesses| {
            let mut writes_by_node_and_amount: BTreeMap<(usize, i128), Vec<&Access>> =
                BTreeMap::new();
            let (mut stored_value, mut cause) = (0, None);
            for write in accesses.iter().filter(|access| !access.is_read) {
                let change = numeric_value(write)? - stored_value;
                stored_value += change;
                if change == 0 {
                    continue;
                }
                let matching_adds =
                    self.adds_received_by_sender(&table.rows[write.request], change);
                let add = matching_adds.clone().last()?.index;
                let earlier_writes = writes_by_node_and_amount
                    .entry((write.node, change))
                    .or_default();
                if let Some(&first) = earlier_writes.last().filter(|_| {
                    earlier_writes.len() >= matching_adds.count()
                        && self.loss_matches_error_sign(-change)
                }) {
                    cause.get_or_insert_with(|| {
                        let mut draft = self.draft.clone();
                        draft.add_operation_by_index(add, Tone::Plain);
                        add_access(&mut draft, first, None, Tone::Established);
                        add_access(&mut draft, write, None, Tone::Wrong);
                        let [node, service] = table.ends(&table.rows[write.request]);
                        let clause = format!(
                            "{node} added {change} to {service} again, \
                             although its first write had succeeded"
                        );
                        draft.blame(Cause::StoredTwice, clause)
                    });
                }
                earlier_writes.push(write);
            }
            cause
        })
    }

    /// Returns the additions that a node had received from clients by the time it sent `message`. Includes only the
    /// additions whose amount equals `value`.
    fn adds_received_by_sender(
        &self,
        message: &MessageRow,
        value: i128,
    ) -> impl Iterator<Item = &Operation> + Clone {
        let ([sender, _], sent_at) = (
            self.records.table.ends(message),
            to_history_time(message.sent_us),
        );
        // Message times are recorded in whole microseconds, so compare at that precision. Accept equal times, because a
        // node may send a message in the same microsecond as the client's request.
        self.adds.iter().copied().filter(move |add| {
            amount(add) == value
                && add.time.as_micros() <= sent_at.as_micros()
                && self.records.node(add) == sender
        })
    }

    /// Returns the deltas that other nodes sent to the reading node, grouped by message type and field.
    fn deltas_by_field(&self) -> BTreeMap<(usize, String), Vec<Delta>> {
        fn sum_by_path(value: &Json, path: String, sums: &mut BTreeMap<String, i128>) {
            match value {
                Json::Object(fields) => fields
                    .iter()
                    .for_each(|(name, field)| sum_by_path(field, format!("{path}.{name}"), sums)),
                Json::Array(items) => items
                    .iter()
                    .for_each(|item| sum_by_path(item, path.clone(), sums)),
                other => *sums.entry(path).or_default() += other.as_i64().map_or(0, i128::from),
            }
        }
        let table = self.records.table;
        let mut deltas: BTreeMap<_, Vec<Delta>> = BTreeMap::new();
        for (row, message) in table.rows.iter().enumerate() {
            let [from, to] = table.ends(message);
            if to == self.node && role(from) == EndpointRole::Node {
                let mut sums = BTreeMap::new();
                sum_by_path(&Json::Object(table.data(message)), String::new(), &mut sums);
                for (path, amount) in sums.into_iter().filter(|(_, amount)| *amount != 0) {
                    deltas
                        .entry((message.kind, path))
                        .or_default()
                        .push(Delta { row, amount });
                }
            }
        }
        deltas
    }

    /// Returns whether the wrong read equals the reading node's own additions plus all deltas that had arrived by then.
    /// A delta that the network duplicated counts twice.
    fn read_equals_own_sum_plus_deltas(&self, deltas: &[Delta]) -> bool {
        let received_amounts = deltas.iter().map(|delta| {
            let message = &self.records.table.rows[delta.row];
            let copies =
                i128::from(self.has_arrived(delta)) * (1 + i128::from(message.is_duplicated));
            copies * delta.amount
        });
        self.own_sum() + received_amounts.sum::<i128>() == amount(self.read)
    }

    /// Returns whether the delta arrived no later than the wrong read.
    fn has_arrived(&self, delta: &Delta) -> bool {
        self.records.table.rows[delta.row]
            .received_us
            .is_some_and(|at_us| to_history_time(at_us) <= self.read.time)
    }

    /// Detects that the reading node received an addition twice and counted both copies.
    fn detect_double_count(&self, deltas: &[Delta]) -> Option<Finding<'a>> {
        let table = self.records.table;
        let arrived_deltas: Vec<&Delta> = deltas
            .iter()
            .filter(|delta| self.has_arrived(delta))
            .collect();
        if !self.read_equals_own_sum_plus_deltas(deltas) {
            return None;
        }
        let mut candidates = arrived_deltas
            .iter()
            .enumerate()
            .filter(|(_, delta)| self.loss_matches_error_sign(-delta.amount));
        candidates.find_map(|(position, delta)| {
            let message = &table.rows[delta.row];
            let amount = delta.amount;
            if message.is_duplicated {
                return Some(self.blame_double_count(amount, [message; 2]));
            }
            // The delta is a retransmission if this amount arrived from the sender more often than the sender's clients
            // added it.
            //
            // If no client added this amount, the message may carry the sum of a batch of additions. It then counts as
            // a retransmission only if the network dropped the acknowledgement of an identical earlier message.
            let add_count = self.adds_received_by_sender(message, amount).count();
            let earlier_rows = arrived_deltas[..position]
                .iter()
                .filter(|other_delta| other_delta.amount == amount)
                .map(|other_delta| other_delta.row);
            let copies: Vec<Row> = earlier_rows
                .filter(|&row| table.rows[row].src == message.src)
                .collect();
            let unacknowledged_copy = copies.iter().rfind(|&&row| {
                let first = &table.rows[row];
                let is_ack_dropped = first
                    .answer
                    .is_some_and(|answer| table.rows[answer].received_us.is_none());
                is_ack_dropped && table.data(first) == table.data(message)
            });
            let first = *unacknowledged_copy.or(copies.last().filter(|_| add_count > 0))?;
            (copies.len() >= add_count)
                .then(|| self.blame_double_count(amount, [&table.rows[first], message]))
        })
    }

    /// Shows the two copies of an addition. They are one message if the network duplicated it.
    fn blame_double_count(&self, amount: i128, [first, second]: [&MessageRow; 2]) -> Finding<'a> {
        let mut draft = self.draft.clone();
        let ([from, to], label) = (self.records.table.ends(first), amount.to_string());
        let blame = |draft: Draft<'a>, reason: String| {
            draft.blame(
                Cause::CountedTwice,
                format!("{reason}, and {to} counted both copies"),
            )
        };
        if first.id == second.id {
            let event = draft.add_message_with_default_text(
                first,
                Tone::Wrong,
                &format!("{label} twice"),
                &label,
            );
            draft.append_to_event(event, ", and the network duplicated the message");
            return blame(
                draft,
                format!("the network duplicated an addition of {amount} from {from}"),
            );
        }
        let again = format!("{label} again");
        draft.add_message_with_default_text(first, Tone::Established, &label, &label);
        draft.add_message_with_default_text(second, Tone::Wrong, &again, &again);
        let Some(reply) = self
            .records
            .answer(first)
            .filter(|it| it.received_us.is_none())
        else {
            return blame(draft, format!("{from} sent an addition of {amount} twice"));
        };
        draft.add_message_with_default_text(reply, Tone::Wrong, "ack", "its acknowledgement");
        draft.add_fault_that_dropped(reply);
        let reason =
            format!("the acknowledgement of an addition of {amount} was dropped, {from} retried");
        blame(draft, reason).due_to_drop(reply)
    }

    /// Detects that the wrong read lacks additions because the network dropped the messages that carried them.
    fn detect_dropped_additions(&self, deltas: &[Delta]) -> Option<Finding<'a>> {
        let dropped_deltas = deltas
            .iter()
            .filter(|delta| self.records.table.rows[delta.row].received_us.is_none());
        let total: i128 = self.adds.iter().map(|add| amount(add)).sum();
        let dropped_sum: i128 = dropped_deltas.clone().map(|delta| delta.amount).sum();
        let example = dropped_deltas
            .clone()
            .find(|delta| self.loss_matches_error_sign(delta.amount))?;
        let deficit = total - amount(self.read);
        // With retries, the same addition can be dropped several times, so `dropped_sum` may exceed `deficit`.
        let explains_deficit = dropped_sum == deficit
            || (dropped_sum.signum() == deficit.signum() && dropped_sum.abs() > deficit.abs());
        (self.read_equals_own_sum_plus_deltas(deltas) && explains_deficit).then(|| {
            let (mut draft, table) = (self.draft.clone(), self.records.table);
            let (message, amount) = (&table.rows[example.row], example.amount.to_string());
            if let Some(add) = self.adds_received_by_sender(message, example.amount).last() {
                draft.add_operation(add, Tone::Plain);
            }
            draft.add_message_with_default_text(message, Tone::Wrong, &amount, &amount);
            draft.add_fault_that_dropped(message);
            let ([from, to], fate) = (table.ends(message), table.fate(message));
            let clause = format!(
                "{from} sent {to} an addition of {amount}, and {fate}; \
                 {to} counts only what arrived"
            );
            draft
                .blame(Cause::AdditionsDropped, clause)
                .due_to_drop(message)
        })
    }

    /// Detects that the reading node counted only the additions of its own clients.
    fn detect_own_additions_only(&self) -> Option<Finding<'a>> {
        let table = self.records.table;
        let own_sum = self.own_sum();
        let mut endpoint_pairs = table.rows.iter().map(|row| table.ends(row));
        // If no messages were recorded at all, assume that the node received some.
        let has_received_messages = endpoint_pairs.len() == 0
            || endpoint_pairs
                .any(|[from, to]| to == self.node && role(from) != EndpointRole::Client);
        (self.records.are_nodes_known(&[self.read]) && own_sum != 0 && own_sum == amount(self.read))
            .then(|| {
                let mut draft = self.last_events().draft;
                let missed_add = self.adds.iter().rfind(|add| {
                    self.records.node(add) != self.node && self.records.ok_completion(add).is_some()
                });
                if let Some(add) = missed_add {
                    draft.add_operation(add, Tone::Plain);
                }
                let suffix = if has_received_messages {
                    "without what they added on other nodes"
                } else {
                    "and no node sent it a message"
                };
                let clause = format!(
                    "that is the sum of what clients added on {}, {suffix}",
                    self.node
                );
                draft.blame(Cause::OwnAdditionsOnly, clause)
            })
    }
}
