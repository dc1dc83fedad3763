//! Describes anomalies that were caused by the way nodes used a key-value service, such as lin-kv.
//!
//! Each `render_*` function describes one cause. It returns a clause for the explanation's headline, and adds the
//! evidence to the *draft*, which is the explanation under construction. Each piece of evidence becomes an *event* in
//! the draft. A `Tone` colors the event as an established fact, an outdated fact (`Past`), a wrong result, or plain
//! context.
//!
//! A `Row` identifies a message by its index in the run's message table.

use serde_json::Value as Json;

use crate::edn::Value;
use crate::explanation::Tone;
use crate::explanation::cause::Row;
use crate::explanation::draft::Draft;

/// An explanation quotes a value only if the value has at most this many characters.
const MAX_QUOTED_VALUE_CHARS: usize = 16;

/// A summary of an *access*: one read or write that a node sent to a service.
struct AccessSummary<'a> {
    node: &'a str,
    service: &'a str,
    /// The value that was read or written, or `None` if it is too long to quote.
    value: Option<String>,
}

impl AccessSummary<'_> {
    fn value_or<'s>(&'s self, fallback: &'s str) -> &'s str {
        self.value.as_deref().unwrap_or(fallback)
    }
}

/// Adds one access to the draft, as an event. `request` is the message that the node sent to the service.
fn add_access<'a>(draft: &mut Draft<'a>, request: Row, tone: Tone) -> AccessSummary<'a> {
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
    let (row, text) = if access.is_read {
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
    draft.add_message(
        &table.rows[row],
        tone,
        summary.value_or(&table.kinds[table.rows[request].kind]),
        text,
    );
    summary
}

/// A node computed `write` from the result of `read`, and overwrote `lost_write` without having seen it. If
/// `lost_write` was based on another read that returned the same value as `read`, that read is `same_read`.
pub(super) fn render_lost_update(
    draft: &mut Draft<'_>,
    same_read: Option<Row>,
    [read, lost_write, write]: [Row; 3],
) -> String {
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
        (_, true) => format!("{first_writer} and {second_writer} both read {old} from {service}"),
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

/// A node executed a client's compare-and-set as a plain `write`, although the service held a value other than
/// `expected`.
pub(super) fn render_unchecked_write(
    draft: &mut Draft<'_>,
    previous_write: Row,
    write: Row,
    expected: &Value,
) -> String {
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

/// A node acknowledged a client's operation, although the service had refused the node's compare-and-set.
pub(super) fn render_ignored_refusal(
    draft: &mut Draft<'_>,
    operation_index: usize,
    refusal: Row,
) -> String {
    let (records, refusal) = (draft.records, &draft.records.table.rows[refusal]);
    let [service, node] = records.table.ends(refusal);
    let text = format!("{service} refused a compare-and-set of {node}");
    draft.add_operation_by_index(operation_index, Tone::Plain);
    draft.add_message(refusal, Tone::Wrong, "cas refused", format!("{text}."));
    format!(
        "{text}, which still acknowledged the {}",
        records.operation(operation_index).f
    )
}

/// After a restart, a node replaced its count in the service with a lower count.
pub(super) fn render_overwrite_after_restart(
    draft: &mut Draft<'_>,
    old: Row,
    new: Row,
    kill_index: usize,
) -> String {
    let (old, new) = (
        add_access(draft, old, Tone::Established),
        add_access(draft, new, Tone::Wrong),
    );
    // The second argument names the two ends of the link that the fault affected. For a kill, pass the killed node as
    // both ends.
    draft.add_fault(&draft.records.faults[kill_index], Some([new.node; 2]));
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

/// A node applied one addition to the service twice.
pub(super) fn render_stored_twice(
    draft: &mut Draft<'_>,
    add_index: usize,
    first: Row,
    second: Row,
) -> String {
    draft.add_operation_by_index(add_index, Tone::Plain);
    add_access(draft, first, Tone::Established);
    let AccessSummary { node, service, .. } = add_access(draft, second, Tone::Wrong);
    let amount = &draft.records.operation(add_index).value;
    format!("{node} added {amount} to {service} again, although its first write had succeeded")
}

/// The service answered a read with a value that had already been overwritten.
pub(super) fn render_stale_read(draft: &mut Draft<'_>, newer: Row, read: Row) -> String {
    let (newer, read) = (
        add_access(draft, newer, Tone::Established),
        add_access(draft, read, Tone::Wrong),
    );
    format!(
        "{} answered {} with {}, although {} had written {}",
        read.service,
        read.node,
        read.value_or("an old state"),
        newer.node,
        newer.value_or("a newer one")
    )
}
