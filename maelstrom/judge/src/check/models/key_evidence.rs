//! Tests whether an unrecognized field of a history file could be part of the *key*, which
//! identifies the object that an operation acts on. For example, a field `table` might be part of
//! the key.
//!
//! The test assumes that the field is part of the key, and looks for a *cross-key read*. Such a
//! read returns a value that was never written under the read's own key. A cross-key read is
//! invalid under every consistency model. If there is one, either the assumption is wrong or the
//! history is invalid.
//!
//! The [`questions`](super::questions) module finds fields that might be part of the key, and runs
//! this test on them. For most such fields, the test makes a full consistency check unnecessary.
//! The test is much cheaper, because it only scans the history.

use foldhash::HashSet;

use super::canonical::Call;
use super::objects::Object;
use super::operations::Role;
use super::steps::step_name;
use eddy_checkers::edn::{Cell, Cells, Value};
use eddy_checkers::history::Kind;
use eddy_checkers::reader::{Entry, Transcript};

/// In these data models, a read can return only the initial value or values that a client wrote.
const MODELS_THAT_RETURN_WRITTEN_VALUES: [&str; 6] = [
    "register",
    "cas-register",
    "set",
    "queue",
    "unordered-queue",
    "stack",
];

/// Returns `cell` unchanged, or `None` if it refers to a list. A *cell* is a handle to a value.
/// This module compares values by comparing their cells. That does not work for lists, because
/// equal lists may have different cells.
fn non_list_cell(cell: Cell, cells: &Cells) -> Option<Cell> {
    cells.as_seq(cell).is_none().then_some(cell)
}

/// Returns whether `object` (such as a register or a queue) has a cross-key read, assuming that the
/// field `field_name` is part of the key. `field_name` is an interned string, and `initial` is the
/// object's initial value. Returns `None` if the answer cannot be determined.
pub(super) fn has_cross_key_read_in_object(
    object: &Object<'_>,
    model: &str,
    field_name: u32,
    initial: &Value,
) -> Option<bool> {
    if !MODELS_THAT_RETURN_WRITTEN_VALUES.contains(&model) {
        return None;
    }
    // The transcript holds the parsed entries of the history file.
    let transcript = &object.objects.transcript;
    let cells = &transcript.cells;
    let field_value = |call: &Call| {
        let [position, _] = call.positions;
        let invocation = &transcript.entries[position as usize];
        non_list_cell(
            transcript.field_value_by_name(invocation, field_name),
            cells,
        )
    };
    let mut written_values = HashSet::default();
    for call in object.calls {
        let value = match object.role(call) {
            Role::Query => continue,
            Role::Cas => *cells.as_seq(call.argument)?.last()?,
            _ => call.argument,
        };
        written_values.insert((field_value(call)?, non_list_cell(value, cells)?));
    }
    let initial = cells.find(initial);
    let is_read = |call: &&Call| object.role(call) == Role::Query && call.outcome == Kind::Ok;
    for call in object.calls.iter().filter(is_read) {
        let function = object.objects.functions[usize::from(call.function)];
        let read_values = if model == "set" || function.name == "drain" {
            cells.as_seq(call.result).unwrap_or_default()
        } else {
            std::slice::from_ref(&call.result)
        };
        for &value in read_values
            .iter()
            .filter(|value| !value.is_nil_or_absent() && Some(**value) != initial)
        {
            if !written_values.contains(&(field_value(call)?, non_list_cell(value, cells)?)) {
                return Some(true);
            }
        }
    }
    Some(false)
}

/// Returns whether any transaction has a cross-key read, assuming that the field `field_name` is
/// part of the key. `field_name` is an interned string. Returns `None` if some micro-operation does
/// not have the form `[function key value]`.
///
/// `operations` yields the invocation and the completion of each transaction. `write_name` is the
/// name of the write micro-operation: `w` or `append`.
pub(super) fn has_cross_key_read_in_transactions<'t>(
    transcript: &Transcript,
    operations: impl Iterator<Item = (&'t Entry, &'t Entry)>,
    write_name: &str,
    field_name: u32,
    initial: &Value,
) -> Option<bool> {
    let cells = &transcript.cells;
    let mut writes = HashSet::default();
    let mut reads = Vec::new();
    for (invocation, completion) in operations {
        let field_value = non_list_cell(
            transcript.field_value_by_name(invocation, field_name),
            cells,
        )?;
        let is_ok = completion.kind == Some(Kind::Ok);
        let entry = if is_ok { completion } else { invocation };
        for micro_op in cells.as_seq(entry.value)? {
            let &[function, key, value] = cells.as_seq(*micro_op)? else {
                return None;
            };
            let key = non_list_cell(key, cells)?;
            let name = transcript.dialect.map_operation(cells.as_name(function)?);
            let access = |value| Access {
                field_value,
                key,
                value,
            };
            // `step_name` normalizes the name of a micro-operation. For example, `put` becomes `w`.
            if step_name(name, write_name)? == write_name {
                writes.insert(access(non_list_cell(value, cells)?));
            } else if is_ok {
                // If the read returned a list, test only its last element.
                match cells.as_seq(value) {
                    Some([]) => {}
                    Some([.., last]) => reads.push(access(*last)),
                    None => reads.push(access(value)),
                }
            }
        }
    }
    let initial_value = match initial.as_seq() {
        Some([.., last]) => last,
        _ => initial,
    };
    let initial_cell = cells.find(initial_value);
    let is_cross_key_read = |read: &Access| {
        let is_initial = read.value.is_nil_or_absent() || Some(read.value) == initial_cell;
        !is_initial && !writes.contains(read)
    };
    Some(reads.iter().any(is_cross_key_read))
}

/// A value that a micro-operation read or wrote, and both parts of the assumed key.
#[derive(PartialEq, Eq, Hash)]
struct Access {
    field_value: Cell,
    key: Cell,
    value: Cell,
}
