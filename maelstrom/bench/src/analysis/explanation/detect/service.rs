//! Detects causes that involve the key-value services: lost updates, ignored errors and stale reads.

use serde_json::Value as Json;

use crate::edn::Value;
use crate::explanation::access::Access;
use crate::explanation::cause::Cause;
use crate::explanation::records::Records;
use crate::history::Operation;
use crate::trace::{EndpointRole, MessageRow, MessageTable, role, scalars};

/// Returns the last access that the same node completed before it sent `access`, if that was a read.
fn read_before<'x>(
    table: &MessageTable,
    earlier: &'x [Access],
    access: &Access,
) -> Option<&'x Access> {
    let sent = table.rows[access.request].sent_us;
    let last = earlier.iter().rfind(|other| {
        let answered = table.rows[other.answer].received_us;
        other.node == access.node && answered.is_some_and(|at| at <= sent)
    });
    last.filter(|last| last.is_read)
}

/// A write that replaced another write that its node had not seen.
pub(super) struct Overwrite<'a> {
    /// The read that preceded the lost write, if any.
    pub base: Option<&'a Access>,
    pub lost: &'a Access,
    /// The read of an older value, and the write that was based on it.
    pub read: &'a Access,
    pub write: &'a Access,
}

impl Overwrite<'_> {
    /// Returns whether one of the two writes belongs to `a` and the other to `b`.
    pub fn is_between(&self, records: &Records<'_>, [a, b]: [&Operation; 2]) -> bool {
        let belong_to =
            |a, b| self.lost.belongs_to(records, a) && self.write.belongs_to(records, b);
        belong_to(a, b) || belong_to(b, a)
    }

    /// Returns whether the overwrite removed an element that `operation` had added to a collection.
    pub fn drops(&self, records: &Records<'_>, operation: &Operation, element: &Value) -> bool {
        let element = element.to_plain_json();
        let count = |access: &Access| {
            scalars(&access.value)
                .filter(|value| **value == element)
                .count()
        };
        let is_own = self.lost.belongs_to(records, operation) && self.lost.value != element;
        is_own && count(self.lost) > count(self.write)
    }
}

/// Finds the clearest overwrite for which `is_relevant` returns `true`.
pub(super) fn lost_update(
    records: &Records<'_>,
    is_relevant: impl Fn(&Overwrite<'_>) -> bool,
) -> Option<Cause> {
    let table = records.table;
    let overwrites = records.accesses().iter().flat_map(|accesses| {
        (0..accesses.len()).filter_map(|at| {
            let (earlier, write) = (&accesses[..at], &accesses[at]);
            let is_blind = table.kinds[table.rows[write.request].kind] == "write";
            let lost = is_blind.then(|| earlier.iter().rfind(|access| !access.is_read))??;
            let read = read_before(table, earlier, write)?;
            let base = read_before(table, earlier, lost);
            let equal_read =
                base.filter(|base| base.value == read.value && base.request != read.request);
            let is_lost =
                lost.value != read.value && (lost.value != write.value || equal_read.is_some());
            let found = Overwrite {
                base,
                lost,
                read,
                write,
            };
            (is_lost && is_relevant(&found)).then_some((equal_read, lost, read, write))
        })
    });
    // In the clearest example, two nodes read the same value in quick succession and then wrote different values.
    let (equal_read, lost, read, write) =
        overwrites.min_by_key(|(equal_read, lost, read, write)| {
            let first = equal_read.unwrap_or(read);
            let is_unclear =
                read.value.is_null() || [&read.value, &lost.value].contains(&&write.value);
            let distance = write.request.abs_diff(first.request);
            (
                equal_read.is_none(),
                lost.node == write.node,
                is_unclear,
                distance,
            )
        })?;
    Some(Cause::LostUpdate {
        same_read: equal_read.map(|equal_read| equal_read.request),
        read: read.request,
        lost: lost.request,
        write: write.request,
    })
}

/// Checks whether a node executed a client's compare-and-set as a plain write, while the service held a value other
/// than the expected one.
pub(super) fn unchecked_write(
    records: &Records<'_>,
    cas: &Operation,
    parts: [&Value; 3],
) -> Option<Cause> {
    let table = records.table;
    let [key, from, to] = parts.map(Value::to_plain_json);
    // A node may turn a numeric key into a string.
    let name = |key: &Json| key.as_str().map_or_else(|| key.to_string(), str::to_owned);
    let key_of = |access: &Access| table.data(&table.rows[access.request]).get("key").map(name);
    let accesses = records
        .accesses()
        .iter()
        .find(|all| key_of(&all[0]) == Some(name(&key)))?;
    let writes = accesses.iter().filter(|access| !access.is_read);
    let pairs = writes.clone().zip(writes.skip(1));
    let mut own = pairs.filter(|(_, write)| write.value == to && write.belongs_to(records, cas));
    let (previous_write, write) = own
        .next()
        .filter(|(previous_write, _)| previous_write.value != from)?;
    let is_plain = own.next().is_none() && table.kinds[table.rows[write.request].kind] == "write";
    is_plain.then(|| Cause::UncheckedWrite {
        held: previous_write.request,
        write: write.request,
        expected: parts[1].clone(),
    })
}

/// Checks whether a node acknowledged a write although a service had rejected its compare-and-set, and the node did
/// nothing else that could have stored the write.
pub(super) fn ignored_refusal(records: &Records<'_>, operation: &Operation) -> Option<Cause> {
    let table = records.table;
    let request = records
        .answer(operation)
        .filter(|completion| completion.f != "read")
        .and(records.request(operation))?;
    let (node, end) = (table.rows[request].dest, table.rows[request].answer?);
    let has_kind = |row: &MessageRow, kinds: &[&str]| kinds.contains(&&*table.kinds[row.kind]);
    let mut refusal = None;
    for row in table.rows[request..end]
        .iter()
        .filter(|row| row.src == node)
    {
        match role(table.ends(row)[1]) {
            EndpointRole::Service if has_kind(row, &["cas", "write"]) => {
                let answer = row.answer.filter(|answer| *answer < end)?;
                refusal = Some(has_kind(&table.rows[answer], &["error"]).then_some(answer)?);
            }
            EndpointRole::Node if refusal.is_some() => return None,
            _ => {}
        }
    }
    Some(Cause::IgnoredRefusal {
        operation: operation.index,
        refusal: refusal?,
    })
}

/// Checks whether a node's last access to a key during `operation` was a stale read. If `element` is given, it must
/// occur in the newer value but not in the stale one.
pub(super) fn stale_read(
    records: &Records<'_>,
    operation: &Operation,
    element: Option<&Value>,
) -> Option<Cause> {
    let element = element.map(Value::to_plain_json);
    records.accesses().iter().find_map(|accesses| {
        let last = accesses
            .iter()
            .rposition(|access| access.belongs_to(records, operation))?;
        let (read, newer) = (
            &accesses[last],
            accesses[..last].iter().rfind(|access| !access.is_read)?,
        );
        let affects_element = element.iter().all(|element| {
            let has_element =
                |access: &Access| scalars(&access.value).any(|value| value == element);
            has_element(newer) && !has_element(read)
        });
        (read.is_read && newer.value != read.value && affects_element).then_some(
            Cause::StaleServiceRead {
                newer: newer.request,
                read: read.request,
            },
        )
    })
}
