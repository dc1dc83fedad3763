//! Detects mistakes in how nodes use a key-value service, such as lin-kv. Lost updates, ignored errors and stale reads
//! can each be the cause of an anomaly. Each `detect_*` function looks for one cause, and returns `None` if it does not
//! find that cause.
//!
//! An `Access` is a completed read or write that a node sent to a service. `records.accesses()` returns one list of
//! accesses per key. An access's `request` and `reply` are indices into the table of all messages.

use serde_json::Value as Json;

use super::{AnyCause, Cause, Row};
use crate::edn::Value;
use crate::explanation::Tone;
use crate::explanation::access::Access;
use crate::explanation::anomaly::Anomaly;
use crate::explanation::draft::Draft;
use crate::explanation::records::Records;
use crate::history::Operation;
use crate::trace::{EndpointRole, MessageRow, MessageTable, role, scalars};

/// Finds the last access that a node completed before it sent `access`. Returns that earlier access if it is a read,
/// and `None` otherwise.
fn read_before<'x>(
    table: &MessageTable,
    earlier_accesses: &'x [Access],
    access: &Access,
) -> Option<&'x Access> {
    let sent_us = table.rows[access.request].sent_us;
    let previous = earlier_accesses.iter().rfind(|other| {
        let reply_received_us = table.rows[other.reply].received_us;
        other.node == access.node && reply_received_us.is_some_and(|at_us| at_us <= sent_us)
    });
    previous.filter(|previous| previous.is_read)
}

/// A lost update. A node read a key, and the read missed another write. The node then wrote to the key, which overwrote
/// the missed write.
pub(super) struct Overwrite<'a> {
    /// The read on which `lost_write` was based, if any.
    pub base_read: Option<&'a Access>,
    /// The write that was overwritten.
    pub lost_write: &'a Access,
    /// The read that did not see `lost_write`.
    pub read: &'a Access,
    /// The write that was based on `read` and overwrote `lost_write`.
    pub write: &'a Access,
}

impl Overwrite<'_> {
    /// Returns whether `a` and `b` are the two client operations that caused `lost_write` and `write`, in either order.
    pub fn involves_both(&self, records: &Records<'_>, [a, b]: [&Operation; 2]) -> bool {
        let writes_belong_to =
            |a, b| self.lost_write.belongs_to(records, a) && self.write.belongs_to(records, b);
        writes_belong_to(a, b) || writes_belong_to(b, a)
    }

    /// Returns whether the overwrite removed an element that `operation` had added to a collection.
    pub fn removes_element(
        &self,
        records: &Records<'_>,
        operation: &Operation,
        element: &Value,
    ) -> bool {
        let element = element.to_plain_json();
        let count = |access: &Access| {
            scalars(&access.value)
                .filter(|value| **value == element)
                .count()
        };
        // If the written value is the element itself, the key does not hold a collection.
        let was_added_by_operation =
            self.lost_write.belongs_to(records, operation) && self.lost_write.value != element;
        was_added_by_operation && count(self.lost_write) > count(self.write)
    }
}

/// Detects a lost update. Considers only the overwrites that satisfy `is_relevant`, and reports the one that is easiest
/// to understand.
pub(super) fn detect_lost_update(
    records: &Records<'_>,
    is_relevant: impl Fn(&Overwrite<'_>) -> bool,
) -> Option<AnyCause> {
    let table = records.table;
    let overwrites = records.accesses().iter().flat_map(|accesses| {
        (0..accesses.len()).filter_map(|index| {
            let (earlier_accesses, write) = (&accesses[..index], &accesses[index]);
            let is_unconditional =
                !write.is_read && table.kinds[table.rows[write.request].kind] == "write";
            let lost_write = is_unconditional
                .then(|| earlier_accesses.iter().rfind(|access| !access.is_read))??;
            let read = read_before(table, earlier_accesses, write)?;
            let base_read = read_before(table, earlier_accesses, lost_write);
            // This is `Some` if the two writes were based on separate reads that returned the same value.
            let equal_read = base_read.filter(|base_read| {
                base_read.value == read.value && base_read.request != read.request
            });
            let is_lost = lost_write.value != read.value
                && (lost_write.value != write.value || equal_read.is_some());
            let overwrite = Overwrite {
                base_read,
                lost_write,
                read,
                write,
            };
            (is_lost && is_relevant(&overwrite)).then_some((equal_read, lost_write, read, write))
        })
    });
    // In the clearest example, two nodes read the same value in quick succession and then wrote different values.
    let (equal_read, lost_write, read, write) =
        overwrites.min_by_key(|(equal_read, lost_write, read, write)| {
            let first = equal_read.unwrap_or(read);
            let has_confusing_values =
                read.value.is_null() || [&read.value, &lost_write.value].contains(&&write.value);
            let distance = write.request.abs_diff(first.request);
            (
                equal_read.is_none(),
                lost_write.node == write.node,
                has_confusing_values,
                distance,
            )
        })?;
    Some(
        LostUpdate {
            same_read: equal_read.map(|equal_read| equal_read.request),
            read: read.request,
            lost_write: lost_write.request,
            write: write.request,
        }
        .into(),
    )
}

/// Detects that a node executed a client's compare-and-set as an unconditional write, although the stored value was not
/// `from`. `arguments` is `[key, from, to]`.
pub(super) fn detect_unchecked_write(
    records: &Records<'_>,
    cas: &Operation,
    arguments: [&Value; 3],
) -> Option<AnyCause> {
    let table = records.table;
    let [key, from, to] = arguments.map(Value::to_plain_json);
    // A node may turn a numeric key into a string.
    let key_text = |key: &Json| key.as_str().map_or_else(|| key.to_string(), str::to_owned);
    let key_of = |access: &Access| {
        table
            .data(&table.rows[access.request])
            .get("key")
            .map(key_text)
    };
    let accesses = records
        .accesses()
        .iter()
        .find(|key_accesses| key_of(&key_accesses[0]) == Some(key_text(&key)))?;
    let writes = accesses.iter().filter(|access| !access.is_read);
    let pairs = writes.clone().zip(writes.skip(1));
    let mut matching_pairs =
        pairs.filter(|(_, write)| write.value == to && write.belongs_to(records, cas));
    let (previous_write, write) = matching_pairs
        .next()
        .filter(|(previous_write, _)| previous_write.value != from)?;
    let is_unconditional =
        matching_pairs.next().is_none() && table.kinds[table.rows[write.request].kind] == "write";
    is_unconditional.then(|| {
        UncheckedWrite {
            previous_write: previous_write.request,
            write: write.request,
            expected: arguments[1].clone(),
        }
        .into()
    })
}

/// Detects that a node ignored a *refusal*, which is an error reply from a service. The node failed to store a client's
/// write, but acknowledged the write anyway. Returns `None` if the node did anything else that could have stored the
/// write.
pub(super) fn detect_ignored_service_error(
    records: &Records<'_>,
    operation: &Operation,
) -> Option<AnyCause> {
    let table = records.table;
    let request = records
        .ok_completion(operation)
        .filter(|completion| completion.f != "read")
        .and(records.request_row(operation))?;
    let (node, client_reply) = (table.rows[request].dest, table.rows[request].answer?);
    let has_kind = |row: &MessageRow, kinds: &[&str]| kinds.contains(&&*table.kinds[row.kind]);
    let mut refusal = None;
    for row in table.rows[request..client_reply]
        .iter()
        .filter(|row| row.src == node)
    {
        match role(table.ends(row)[1]) {
            EndpointRole::Service if has_kind(row, &["cas", "write"]) => {
                let reply = row.answer.filter(|reply| *reply < client_reply)?;
                refusal = Some(has_kind(&table.rows[reply], &["error"]).then_some(reply)?);
            }
            EndpointRole::Node if refusal.is_some() => return None,
            _ => {}
        }
    }
    Some(
        IgnoredRefusal {
            operation: operation.index,
            refusal: refusal?,
        }
        .into(),
    )
}

/// Detects that a node got a stale read from a service while it handled `operation`. For each key, only the operation's
/// last access is considered. If `element` is given, the read counts only if it lacks `element` and the latest write
/// contains `element`.
pub(super) fn detect_stale_read(
    records: &Records<'_>,
    operation: &Operation,
    element: Option<&Value>,
) -> Option<AnyCause> {
    let element = element.map(Value::to_plain_json);
    records.accesses().iter().find_map(|accesses| {
        let last = accesses
            .iter()
            .rposition(|access| access.belongs_to(records, operation))?;
        let (read, latest_write) = (
            &accesses[last],
            accesses[..last].iter().rfind(|access| !access.is_read)?,
        );
        let affects_element = element.iter().all(|element| {
            let has_element =
                |access: &Access| scalars(&access.value).any(|value| value == element);
            has_element(latest_write) && !has_element(read)
        });
        (read.is_read && latest_write.value != read.value && affects_element).then_some(
            StaleServiceRead {
                newer: latest_write.request,
                read: read.request,
            }
            .into(),
        )
    })
}

/// A node overwrote a value in a service without having read that value. `write` is the request that overwrote it.
/// The other fields are also requests to the service.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct LostUpdate {
    /// The read on which `lost_write` was based. This field is set only if that read and `read` returned the same
    /// value.
    same_read: Option<Row>,
    /// The read on which `write` was based.
    read: Row,
    /// The write whose value was overwritten.
    lost_write: Row,
    write: Row,
}

impl Cause for LostUpdate {
    fn name(&self) -> &'static str {
        "lost-update"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let LostUpdate {
            same_read,
            read,
            lost_write,
            write,
        } = *self;
        let draft = &mut anomaly.draft;
        let rows = &draft.records.table.rows;
        let is_read_stale = rows[lost_write].received_us < rows[read].received_us;
        let both_read_same_value = same_read
            .map(|row| add_access(draft, row, Tone::Past))
            .is_some();
        let read = add_access(draft, read, Tone::Past);
        let (lost_write, write) = (
            add_access(draft, lost_write, Tone::Established),
            add_access(draft, write, Tone::Wrong),
        );
        let (first_writer, second_writer, service, old) = (
            lost_write.node,
            write.node,
            write.service,
            read.value_or("the same state"),
        );
        let first_clause = match (is_read_stale, both_read_same_value) {
            (true, _) => format!("{service} answered {second_writer} with an old value"),
            (_, true) if first_writer == second_writer => {
                format!("{second_writer} read {old} from {service} twice")
            }
            (_, true) => {
                format!("{first_writer} and {second_writer} both read {old} from {service}")
            }
            _ => format!("{second_writer} had read an older value from {service}"),
        };
        match (&lost_write.value, &write.value) {
            _ if first_writer == second_writer => {
                format!("{first_clause}, and its second write overwrote its first")
            }
            (Some(first), Some(second)) => {
                format!(
                    "{first_clause}, {first_writer} wrote {first}, and {second_writer} overwrote that with {second}"
                )
            }
            _ => format!("{first_clause}, and {second_writer} overwrote {first_writer}'s write"),
        }
    }
}

/// A node executed a client's compare-and-set as a plain write to a service. At that time, the service's value was
/// not the `expected` value.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct UncheckedWrite {
    previous_write: Row,
    write: Row,
    expected: Value,
}

impl Cause for UncheckedWrite {
    fn name(&self) -> &'static str {
        "unchecked-write"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let UncheckedWrite {
            previous_write,
            write,
            ref expected,
        } = *self;
        let draft = &mut anomaly.draft;
        let (previous_write, write) = (
            add_access(draft, previous_write, Tone::Established),
            add_access(draft, write, Tone::Wrong),
        );
        let previous_value = match &previous_write.value {
            Some(value) => format!("value {value}"),
            None => "another value".to_owned(),
        };
        format!(
            "{} changed {expected} to {} with a plain write, when {} already held {previous_value} from {}",
            write.node,
            write.value_or("a new value"),
            write.service,
            previous_write.node
        )
    }
}

/// A node acknowledged an operation although a service had rejected the operation's compare-and-set. `refusal` is
/// the service's error reply.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct IgnoredRefusal {
    operation: usize,
    refusal: Row,
}

impl Cause for IgnoredRefusal {
    fn name(&self) -> &'static str {
        "ignored-refusal"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let IgnoredRefusal { operation, refusal } = *self;
        let draft = &mut anomaly.draft;
        let (records, refusal) = (draft.records, &draft.records.table.rows[refusal]);
        let [service, node] = records.table.ends(refusal);
        let text = format!("{service} refused a compare-and-set of {node}");
        draft.add_operation_by_index(operation, Tone::Plain);
        draft.add_message(refusal, Tone::Wrong, "cas refused", format!("{text}."));
        format!(
            "{text}, which still acknowledged the {}",
            records.operation(operation).f
        )
    }
}

/// A service returned a value that had already been overwritten.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct StaleServiceRead {
    newer: Row,
    read: Row,
}

impl Cause for StaleServiceRead {
    fn name(&self) -> &'static str {
        "stale-service-read"
    }

    fn render(&self, anomaly: &mut Anomaly<'_>) -> String {
        let StaleServiceRead { newer, read } = *self;
        let draft = &mut anomaly.draft;
        let table = draft.records.table;
        let remark = match &*table.kinds[table.rows[read].kind] {
            "read" => String::new(),
            kind => format!("; a {kind} that changes nothing can be stale too"),
        };
        let (newer, read) = (
            add_access(draft, newer, Tone::Established),
            add_access(draft, read, Tone::Wrong),
        );
        format!(
            "{} answered {} with {}, although {} had written {}{remark}",
            read.service,
            read.node,
            read.value_or("an old state"),
            newer.node,
            newer.value_or("a newer one")
        )
    }
}

/// An explanation quotes a value only if the value has at most this many characters.
const MAX_QUOTED_VALUE_CHARS: usize = 16;

/// A summary of an *access*: one read or write that a node sent to a service.
pub(super) struct AccessSummary<'a> {
    pub node: &'a str,
    pub service: &'a str,
    /// The value that was read or written, or `None` if it is too long to quote.
    pub value: Option<String>,
}

impl AccessSummary<'_> {
    pub fn value_or<'s>(&'s self, fallback: &'s str) -> &'s str {
        self.value.as_deref().unwrap_or(fallback)
    }
}

/// Adds one access to the draft, as an event. `request` is the message that the node sent to the service.
pub(super) fn add_access<'a>(draft: &mut Draft<'a>, request: Row, tone: Tone) -> AccessSummary<'a> {
    let (records, table) = (draft.records, draft.records.table);
    let mut accesses = records.accesses().iter().flatten();
    let access = accesses
        .find(|access| access.request == request)
        .expect("a cause refers to an access");
    let [node, service] = table.ends(&table.rows[request]);
    let value = match &access.value {
        Json::Null => "nothing".to_owned(),
        Json::String(text) => text.clone(),
        other => other.to_string(),
    };
    let summary = AccessSummary {
        node,
        service,
        value: (value.chars().count() <= MAX_QUOTED_VALUE_CHARS).then_some(value),
    };
    let value = summary.value_or("its state");
    let kind = &table.kinds[table.rows[request].kind];
    let (row, text) = if access.is_read && kind != "read" {
        (
            access.reply,
            format!("{service} accepted {node}'s {kind} of {value}, which changed nothing."),
        )
    } else if access.is_read {
        (
            access.reply,
            format!("{service} answered {node} with {value}."),
        )
    } else {
        (request, format!("{node} wrote {value} to {service}."))
    };
    // The explanation's diagram has one lane per node or service, and the lanes appear in the order in which they are
    // created. Create the node's lane before the service's lane. If a second node is added later, the service then lies
    // between the two nodes, so their arrows do not cross.
    draft.ensure_lane(node);
    draft.add_message(&table.rows[row], tone, summary.value_or(kind), text);
    summary
}
