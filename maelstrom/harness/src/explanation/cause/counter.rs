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

use super::faults::{deliver_message, suspend_fault};
use super::service::{self, AccessSummary, Overwrite, add_access};
use super::{AnyCause, Cause, Row};
use crate::check::counter::CounterAnalysis;
use crate::explanation::Tone;
use crate::explanation::access::Access;
use crate::explanation::anomaly::Anomaly;
use crate::explanation::records::{Records, amount, to_history_time};
use crate::history::{Kind, Operation};
use crate::net::Intervention;
use crate::trace::{EndpointRole, MessageRow, role, scalars};

/// A wrong read, and the additions of the run.
struct WrongRead<'a> {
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
pub(super) fn causes(records: &Records<'_>, read: &Operation) -> Vec<Option<AnyCause>> {
    let Some(analysis) = records.results.workload_as::<CounterAnalysis>() else {
        return Vec::new();
    };
    let adds = records.history.pairs().filter(|(add, completion)| {
        add.f == "add"
            && amount(add) != 0
            && completion.is_none_or(|completion| completion.kind != Kind::Fail)
    });
    let wrong_read = WrongRead {
        records,
        read,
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
        service::detect_lost_update(records, |overwrite| wrong_read.undoes_add(overwrite)),
        wrong_read
            .adds
            .iter()
            .filter(loss_matches_error_sign)
            .find_map(|add| service::detect_ignored_service_error(records, add)),
        any_loss_matches_error_sign
            .then(|| service::detect_stale_read(records, read, None))
            .flatten(),
        wrong_read.detect_overwrite_after_restart(),
        wrong_read.detect_double_write(),
        wrong_read.deltas_by_field().values().find_map(|deltas| {
            wrong_read
                .detect_double_count(deltas)
                .or_else(|| wrong_read.detect_dropped_additions(deltas))
        }),
        wrong_read.detect_own_additions_only(),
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

impl WrongRead<'_> {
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
    fn undoes_add(&self, overwrite: &Overwrite<'_>) -> bool {
        let change = |read: Option<&Access>, write: &Access| {
            Some(numeric_value(write)? - numeric_value(read?)?)
        };
        let is_single_add = |read: Option<&Access>, write: &Access| {
            self.adds.iter().any(|add| {
                change(read, write) == Some(amount(add)) && write.belongs_to(self.records, add)
            })
        };
        let matches_error_sign = match change(overwrite.base_read, overwrite.lost_write) {
            Some(lost_amount) => self.loss_matches_error_sign(lost_amount),
            None => self
                .adds
                .iter()
                .any(|add| self.loss_matches_error_sign(amount(add))),
        };
        matches_error_sign
            && self.may_hold_count(overwrite.lost_write)
            && self.may_hold_count(overwrite.write)
            && (overwrite.lost_write.node != overwrite.write.node
                || is_single_add(overwrite.base_read, overwrite.lost_write)
                    && is_single_add(Some(overwrite.read), overwrite.write))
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

    /// Detects that a restarted node replaced its count in a service with a lower count.
    fn detect_overwrite_after_restart(&self) -> Option<AnyCause> {
        let (records, table) = (self.records, self.records.table);
        let only_grows = self.adds.iter().all(|add| amount(add) > 0);
        records
            .accesses()
            .iter()
            .filter(|_| only_grows && self.error < 0)
            .find_map(|accesses| {
                let writes = accesses.iter().filter(|access| !access.is_read);
                writes.clone().zip(writes.skip(1)).find_map(|(old, new)| {
                    let [from, to] =
                        [old, new].map(|write| to_history_time(table.rows[write.request].sent_us));
                    let is_lowered = old.node == new.node
                        && numeric_value(new)? < numeric_value(old)?
                        && self.may_hold_count(old)
                        && self.may_hold_count(new);
                    let kill = records
                        .last_kill(&table.endpoints[new.node], from, to)
                        .filter(|_| is_lowered)?;
                    Some(
                        OverwroteAfterRestart {
                            old: old.request,
                            new: new.request,
                            kill,
                        }
                        .into(),
                    )
                })
            })
    }

    /// Detects that a node wrote one addition to a service twice. For example, the node increased a key by 3 twice, but
    /// its clients added 3 only once. Assumes that each write to a key applies one addition.
    fn detect_double_write(&self) -> Option<AnyCause> {
        let (records, table) = (self.records, self.records.table);
        records.accesses().iter().find_map(|accesses| {
            let mut writes_by_node_and_amount: BTreeMap<(usize, i128), Vec<Row>> = BTreeMap::new();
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
                    cause.get_or_insert(
                        StoredTwice {
                            add,
                            first,
                            second: write.request,
                        }
                        .into(),
                    );
                }
                earlier_writes.push(write.request);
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
    fn detect_double_count(&self, deltas: &[Delta]) -> Option<AnyCause> {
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
            let (amount, second) = (delta.amount, delta.row);
            if message.is_duplicated {
                // The network duplicated this message, so both copies have the same row.
                return Some(
                    CountedTwice {
                        amount,
                        first: second,
                        second,
                    }
                    .into(),
                );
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
            (copies.len() >= add_count).then_some(
                CountedTwice {
                    amount,
                    first,
                    second,
                }
                .into(),
            )
        })
    }

    /// Detects that the wrong read lacks additions because the network dropped the messages that carried them.
    fn detect_dropped_additions(&self, deltas: &[Delta]) -> Option<AnyCause> {
        let dropped_deltas = deltas.iter().filter(|delta| !self.has_arrived(delta));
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
            AdditionsDropped {
                amount: example.amount,
                message: example.row,
                count: dropped_deltas.count(),
            }
            .into()
        })
    }

    /// Detects that the reading node counted only the additions of its own clients.
    fn detect_own_additions_only(&self) -> Option<AnyCause> {
        let table = self.records.table;
        let own_sum = self.own_sum();
        let mut endpoint_pairs = table.rows.iter().map(|row| table.ends(row));
        // If no messages were recorded at all, assume that the node received some.
        let has_received_messages = endpoint_pairs.len() == 0
            || endpoint_pairs
                .any(|[from, to]| to == self.node && role(from) != EndpointRole::Client);
        (self.records.are_nodes_known(&[self.read]) && own_sum != 0 && own_sum == amount(self.read))
            .then(|| {
                OwnAdditionsOnly {
                    node: self.node.clone(),
                    has_received_messages,
                }
                .into()
            })
    }
}

/// A node stored its count in a service, restarted, and then overwrote that count with a lower one.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct OverwroteAfterRestart {
    old: Row,
    new: Row,
    kill: usize,
}

impl Cause for OverwroteAfterRestart {
    fn name(&self) -> &'static str {
        "overwrote-after-restart"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let OverwroteAfterRestart { old, new, kill } = *self;
        let draft = &mut anomaly.draft;
        let (old, new) = (
            add_access(draft, old, Tone::Established),
            add_access(draft, new, Tone::Wrong),
        );
        // The second argument names the two ends of the link that the fault affected. For a kill, pass the killed node as
        // both ends.
        draft.add_fault(&draft.records.faults[kill], Some([new.node; 2]));
        let old_count = match &old.value {
            Some(value) => format!("count of {value}"),
            None => "count".to_owned(),
        };
        format!(
            "after a restart, {} overwrote its own {old_count} with {} in {}",
            new.node,
            new.value_or("a lower count"),
            new.service
        )
    }

    fn intervention(&self, records: &Records<'_>) -> Option<Intervention> {
        Some(suspend_fault(&records.faults[self.kill]))
    }
}

/// A node applied one addition twice to a counter that is stored in a service.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct StoredTwice {
    add: usize,
    first: Row,
    second: Row,
}

impl Cause for StoredTwice {
    fn name(&self) -> &'static str {
        "stored-twice"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let StoredTwice { add, first, second } = *self;
        let draft = &mut anomaly.draft;
        draft.add_operation_by_index(add, Tone::Plain);
        add_access(draft, first, Tone::Established);
        let AccessSummary { node, service, .. } = add_access(draft, second, Tone::Wrong);
        let amount = &draft.records.operation(add).value;
        format!("{node} added {amount} to {service} again, although its first write had succeeded")
    }
}

/// A node received the same addition twice, and counted it both times. `first` and `second` are the two messages.
/// They are the same row if the network duplicated a single message.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct CountedTwice {
    amount: i128,
    first: Row,
    second: Row,
}

impl Cause for CountedTwice {
    fn name(&self) -> &'static str {
        "counted-twice"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let CountedTwice {
            amount,
            first,
            second,
        } = *self;
        let draft = &mut anomaly.draft;
        let table = draft.records.table;
        let ([from, to], amount_text) = (table.ends(&table.rows[first]), amount.to_string());
        if first == second {
            let event = draft.add_message_with_default_text(
                &table.rows[first],
                Tone::Wrong,
                &format!("{amount_text} twice"),
                &amount_text,
            );
            draft.append_to_event(event, ", and the network duplicated the message");
            return format!(
                "the network duplicated an addition of {amount} from {from}, and {to} counted both copies"
            );
        }
        draft.add_message_with_default_text(
            &table.rows[first],
            Tone::Established,
            &amount_text,
            &amount_text,
        );
        let retry_label = format!("{amount_text} again");
        draft.add_message_with_default_text(
            &table.rows[second],
            Tone::Wrong,
            &retry_label,
            &retry_label,
        );
        let reply = table.rows[first].answer.map(|row| &table.rows[row]);
        let Some(dropped_reply) = reply.filter(|reply| reply.received_us.is_none()) else {
            return format!(
                "{from} sent an addition of {amount} twice, and {to} counted both copies"
            );
        };
        draft.add_message_with_default_text(
            dropped_reply,
            Tone::Wrong,
            "ack",
            "its acknowledgement",
        );
        draft.add_fault_that_dropped(dropped_reply);
        format!(
            "the acknowledgement of an addition of {amount} was dropped, {from} retried, and {to} counted both copies"
        )
    }

    fn intervention(&self, records: &Records<'_>) -> Option<Intervention> {
        // If the reply to the first message was lost, that loss caused the retry. Deliver the reply.
        deliver_message(records, records.table.rows[self.first].answer?)
    }
}

/// A node's counter is wrong because messages that carried additions to the node were dropped. `count` is the
/// number of dropped additions, and `amount` and `message` describe one of them.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct AdditionsDropped {
    amount: i128,
    message: Row,
    count: usize,
}

impl Cause for AdditionsDropped {
    fn name(&self) -> &'static str {
        "additions-dropped"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let AdditionsDropped {
            amount,
            message,
            count,
        } = *self;
        let draft = &mut anomaly.draft;
        let table = draft.records.table;
        let (message, amount_text) = (&table.rows[message], amount.to_string());
        draft.add_message_with_default_text(message, Tone::Wrong, &amount_text, &amount_text);
        draft.add_fault_that_dropped(message);
        let [from, to] = table.ends(message);
        let why_undelivered = table.fate(message);
        let text = format!("{from} sent {to} an addition of {amount}, and {why_undelivered}");
        let text = match count {
            1 => text,
            _ => format!("{text}; {to} counts only what arrived, and {count} messages did not"),
        };
        with_kill_after_add(draft.records, text)
    }

    fn intervention(&self, records: &Records<'_>) -> Option<Intervention> {
        deliver_message(records, self.message)
    }
}

/// A node's counter includes only the additions from the node's own clients.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct OwnAdditionsOnly {
    node: String,
    has_received_messages: bool,
}

impl Cause for OwnAdditionsOnly {
    fn name(&self) -> &'static str {
        "own-additions-only"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let node = &self.node;
        let suffix = if self.has_received_messages {
            "without what they added on other nodes"
        } else {
            "and no node sent it a message"
        };
        let text = format!("that is the sum of what clients added on {node}, {suffix}");
        with_kill_after_add(anomaly.draft.records, text)
    }
}

/// Completes the description of a node that is missing some additions. If any node was killed after it acknowledged an
/// addition, the kill may explain why the addition was never resent.
fn with_kill_after_add(records: &Records<'_>, text: String) -> String {
    match records.describe_kill_after_add() {
        Some(kill) => format!("{text}; {kill}"),
        None => text,
    }
}
