//! Detects why a counter is wrong. A cause must move the sum in the direction of the error: a lost addition cannot
//! raise the sum. Causes that concern messages between nodes must account for the wrong read exactly.

use std::collections::BTreeMap;

use serde_json::Value as Json;

use super::service::{self, Overwrite};
use crate::check::counter::CounterAnalysis;
use crate::explanation::access::Access;
use crate::explanation::cause::{Cause, Row};
use crate::explanation::records::{Records, amount, time};
use crate::history::{Kind, Operation};
use crate::trace::{EndpointRole, MessageRow, role, scalars};

/// A wrong read, and the additions of the run.
struct WrongCount<'a> {
    records: &'a Records<'a>,
    read: &'a Operation,
    node: String,
    /// The value of the read minus the sum of the acknowledged additions.
    error: i128,
    /// The invocations of the additions that may have taken effect.
    adds: Vec<&'a Operation>,
}

pub(super) fn causes(records: &Records<'_>, read: &Operation) -> Vec<Option<Cause>> {
    let Some(analysis) = records.results.workload_as::<CounterAnalysis>() else {
        return Vec::new();
    };
    let adds = records.history.pairs().filter(|(add, completion)| {
        add.f == "add"
            && amount(add) != 0
            && completion.is_none_or(|completion| completion.kind != Kind::Fail)
    });
    let count = WrongCount {
        records,
        read,
        node: records.node(read),
        error: amount(read) - analysis.certain,
        adds: adds.map(|(add, _)| add).collect(),
    };
    let loss_fits_error = |add: &&&Operation| count.loss_fits_error(amount(add));
    let any_loss_fits_error = count.adds.iter().any(|add| loss_fits_error(&add));
    vec![
        service::lost_update(records, |found| count.loses_add(found)),
        count
            .adds
            .iter()
            .filter(loss_fits_error)
            .find_map(|add| service::ignored_refusal(records, add)),
        any_loss_fits_error
            .then(|| service::stale_read(records, read, None))
            .flatten(),
        count.overwrote_after_restart(),
        count.stored_twice(),
        count.deltas().values().find_map(|deltas| {
            count
                .counted_twice(deltas)
                .or_else(|| count.dropped(deltas))
        }),
        count.own_additions_only(),
    ]
}

/// Returns the number that was read or written. A key that does not exist yet counts as 0.
fn number(access: &Access) -> Option<i128> {
    access
        .value
        .as_i64()
        .or(access.value.is_null().then_some(0))
        .map(i128::from)
}

/// A message to the node that served the wrong read, and the sum of the numbers in one of its fields.
#[derive(Clone, Copy)]
struct Delta {
    row: Row,
    amount: i128,
}

impl WrongCount<'_> {
    /// Returns whether losing this amount moves the sum in the direction of the error.
    fn loss_fits_error(&self, amount: i128) -> bool {
        amount.signum() == -self.error.signum()
    }

    fn own_sum(&self) -> i128 {
        let own = self
            .adds
            .iter()
            .filter(|add| self.records.node(add) == self.node);
        own.map(|add| amount(add)).sum()
    }

    /// Returns whether an overwrite undid an addition. A node may legitimately overwrite its own sum, so two writes by
    /// the same node count only if each equals the value that was read plus one addition.
    fn loses_add(&self, found: &Overwrite<'_>) -> bool {
        let change = |read: Option<&Access>, write: &Access| Some(number(write)? - number(read?)?);
        let is_add = |read: Option<&Access>, write: &Access| {
            self.adds.iter().any(|add| {
                change(read, write) == Some(amount(add)) && write.belongs_to(self.records, add)
            })
        };
        let can_cause = match change(found.base, found.lost) {
            Some(lost) => self.loss_fits_error(lost),
            None => self
                .adds
                .iter()
                .any(|add| self.loss_fits_error(amount(add))),
        };
        can_cause
            && self.may_hold_count(found.lost)
            && self.may_hold_count(found.write)
            && (found.lost.node != found.write.node
                || is_add(found.base, found.lost) && is_add(Some(found.read), found.write))
    }

    /// Returns whether the written value could be a count. Nodes also write random values to seq-kv to force a fresh
    /// read.
    fn may_hold_count(&self, write: &Access) -> bool {
        let max_count: i128 = self.adds.iter().map(|add| amount(add).abs()).sum();
        scalars(&write.value).any(|value| {
            value
                .as_i64()
                .is_some_and(|count| i128::from(count).abs() <= max_count)
        })
    }

    fn overwrote_after_restart(&self) -> Option<Cause> {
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
                        [old, new].map(|write| time(table.rows[write.request].sent_us));
                    let is_lowered = old.node == new.node
                        && number(new)? < number(old)?
                        && self.may_hold_count(old)
                        && self.may_hold_count(new);
                    let kill = records
                        .last_kill(&table.endpoints[new.node], from, to)
                        .filter(|_| is_lowered)?;
                    Some(Cause::OverwroteAfterRestart {
                        old: old.request,
                        new: new.request,
                        kill,
                    })
                })
            })
    }

    /// Detects that a node stored an amount more often than clients added it. Assumes that each write to the key is one
    /// addition.
    fn stored_twice(&self) -> Option<Cause> {
        let (records, table) = (self.records, self.records.table);
        records.accesses().iter().find_map(|accesses| {
            let mut applied: BTreeMap<(usize, i128), Vec<Row>> = BTreeMap::new();
            let (mut stored, mut found) = (0, None);
            for write in accesses.iter().filter(|access| !access.is_read) {
                let change = number(write)? - stored;
                stored += change;
                if change == 0 {
                    continue;
                }
                let matching_adds = self.adds_before(&table.rows[write.request], change);
                let add = matching_adds.clone().last()?.index;
                let earlier = applied.entry((write.node, change)).or_default();
                if let Some(&first) = earlier.last().filter(|_| {
                    earlier.len() >= matching_adds.count() && self.loss_fits_error(-change)
                }) {
                    found.get_or_insert(Cause::StoredTwice {
                        add,
                        first,
                        again: write.request,
                    });
                }
                earlier.push(write.request);
            }
            found
        })
    }

    /// Returns the additions of `value` that clients had requested from the sender of `message` by the time it was
    /// sent.
    fn adds_before(
        &self,
        message: &MessageRow,
        value: i128,
    ) -> impl Iterator<Item = &Operation> + Clone {
        let ([sender, _], sent) = (self.records.table.ends(message), time(message.sent_us));
        // Message times are whole microseconds, and a node may send a message in the same microsecond as the request.
        self.adds.iter().copied().filter(move |add| {
            amount(add) == value
                && add.time.as_micros() <= sent.as_micros()
                && self.records.node(add) == sender
        })
    }

    /// Returns the messages that other nodes sent to this node, grouped by type and field, each with the sum of the
    /// numbers in that field.
    fn deltas(&self) -> BTreeMap<(usize, String), Vec<Delta>> {
        fn collect(value: &Json, path: String, sums: &mut BTreeMap<String, i128>) {
            match value {
                Json::Object(fields) => fields
                    .iter()
                    .for_each(|(name, field)| collect(field, format!("{path}.{name}"), sums)),
                Json::Array(items) => items
                    .iter()
                    .for_each(|item| collect(item, path.clone(), sums)),
                other => *sums.entry(path).or_default() += other.as_i64().map_or(0, i128::from),
            }
        }
        let table = self.records.table;
        let mut deltas: BTreeMap<_, Vec<Delta>> = BTreeMap::new();
        for (row, message) in table.rows.iter().enumerate() {
            let [from, to] = table.ends(message);
            if to == self.node && role(from) == EndpointRole::Node {
                let mut sums = BTreeMap::new();
                collect(&Json::Object(table.data(message)), String::new(), &mut sums);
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

    /// Returns whether the read equals the node's own additions plus every copy of every delta that the node received.
    fn counts_every_copy(&self, deltas: &[Delta]) -> bool {
        let received = deltas.iter().map(|delta| {
            let message = &self.records.table.rows[delta.row];
            let copies =
                i128::from(self.has_arrived(delta)) * (1 + i128::from(message.is_duplicated));
            copies * delta.amount
        });
        self.own_sum() + received.sum::<i128>() == amount(self.read)
    }

    fn has_arrived(&self, delta: &Delta) -> bool {
        self.records.table.rows[delta.row]
            .received_us
            .is_some_and(|at| time(at) <= self.read.time)
    }

    fn counted_twice(&self, deltas: &[Delta]) -> Option<Cause> {
        let table = self.records.table;
        let arrived: Vec<&Delta> = deltas
            .iter()
            .filter(|delta| self.has_arrived(delta))
            .collect();
        if !self.counts_every_copy(deltas) {
            return None;
        }
        let mut suspects = arrived
            .iter()
            .enumerate()
            .filter(|(_, delta)| self.loss_fits_error(-delta.amount));
        suspects.find_map(|(position, again)| {
            let message = &table.rows[again.row];
            let (amount, again) = (again.amount, again.row);
            if message.is_duplicated {
                return Some(Cause::CountedTwice {
                    amount,
                    first: again,
                    again,
                });
            }
            // Check that the sender delivered this amount more often than its clients added it. A batch of additions
            // matches no single addition, so a repeated batch is blamed only if the acknowledgement of its first copy
            // was dropped.
            let add_count = self.adds_before(message, amount).count();
            let earlier = arrived[..position]
                .iter()
                .filter(|other_delta| other_delta.amount == amount)
                .map(|other_delta| other_delta.row);
            let copies: Vec<Row> = earlier
                .filter(|&row| table.rows[row].src == message.src)
                .collect();
            let unacknowledged = copies.iter().rfind(|&&row| {
                let first = &table.rows[row];
                let is_dropped = first
                    .answer
                    .is_some_and(|answer| table.rows[answer].received_us.is_none());
                is_dropped && table.data(first) == table.data(message)
            });
            let first = *unacknowledged.or(copies.last().filter(|_| add_count > 0))?;
            (copies.len() >= add_count).then_some(Cause::CountedTwice {
                amount,
                first,
                again,
            })
        })
    }

    fn dropped(&self, deltas: &[Delta]) -> Option<Cause> {
        let dropped = deltas.iter().filter(|delta| !self.has_arrived(delta));
        let total: i128 = self.adds.iter().map(|add| amount(add)).sum();
        let lost: i128 = dropped.clone().map(|delta| delta.amount).sum();
        let example = dropped
            .clone()
            .find(|delta| self.loss_fits_error(delta.amount))?;
        // With retries, the same addition can be dropped several times, so the dropped amounts may exceed the deficit.
        let missing = total - amount(self.read);
        let explains_deficit =
            lost == missing || (lost.signum() == missing.signum() && lost.abs() > missing.abs());
        (self.counts_every_copy(deltas) && explains_deficit).then(|| Cause::AdditionsDropped {
            amount: example.amount,
            message: example.row,
            count: dropped.count(),
        })
    }

    fn own_additions_only(&self) -> Option<Cause> {
        let table = self.records.table;
        let own = self.own_sum();
        let mut ends = table.rows.iter().map(|row| table.ends(row));
        let has_received_messages = ends.len() == 0
            || ends.any(|[from, to]| to == self.node && role(from) != EndpointRole::Client);
        (self.records.knows_nodes(&[self.read]) && own != 0 && own == amount(self.read)).then(
            || Cause::OwnAdditionsOnly {
                node: self.node.clone(),
                has_received_messages,
            },
        )
    }
}
