//! The meaning of each field in a history file is first guessed from the field's name. This module
//! corrects wrong guesses. For example, `type` usually holds the entry type, but may hold the
//! operation name. `return` usually holds the time at which an operation returned, but may hold its
//! result.
//!
//! The enum `Field` lists the meanings that a field can have. `Field::Kind` is the entry type
//! (invocation or completion), `Field::Function` is the operation name, and `Field::Answer` is the
//! response. A `Dialect` maps the file's field names to their meanings.

use super::{distinct_values_by_name, recognize_entry_type, shape_meanings};
use crate::reader::dialect::Dialect;
use crate::reader::field::{Field, Rank};
use crate::reader::parse::Table;

/// Returns the interned names of the fields whose inferred meaning is `wanted_meaning`. The most
/// confident guesses (highest `rank`) come first. Omits any field whose meaning the user declared.
fn names_with_inferred_meaning(
    table: &Table,
    dialect: &Dialect,
    wanted_meaning: Field,
) -> Vec<u32> {
    let meaning = |name: &u32| dialect.field_meaning(table.cells.interned_text(*name));
    let mut names = table.names();
    names.retain(|name| {
        meaning(name)
            .is_some_and(|meaning| meaning.field == wanted_meaning && meaning.rank < Rank::Declared)
    });
    names.sort_by_key(|name| std::cmp::Reverse(meaning(name).map(|meaning| meaning.rank)));
    names
}

/// Corrects the dialect if a field such as `type` holds the operation name rather than the entry
/// type. In such a file, the entry type is in another field, such as `event`, `action` or `status`.
pub(super) fn infer_operation_field(table: &Table, dialect: &mut Dialect) {
    // A shape is the list of field names that an entry has. For each shape, look up the meanings of
    // those names.
    let meanings_by_shape = shape_meanings(table, dialect);
    let is_operation_shape = |meanings: &[Field]| {
        let fields = [Field::Process, Field::Function, Field::Value, Field::Answer];
        fields.iter().any(|field| meanings.contains(field))
    };
    let holds_entry_types = |name: &u32| {
        let values = distinct_values_by_name(table, |shape, candidate| {
            candidate == *name && is_operation_shape(&meanings_by_shape[shape])
        });
        values.into_iter().all(|value| {
            value.is_nil_or_absent()
                || recognize_entry_type(table, value).is_some()
                || dialect.entry_kind(&table.cells.value(value)).is_some()
        })
    };
    let type_field_names = names_with_inferred_meaning(table, dialect, Field::Kind);
    let Some(&name) = type_field_names
        .iter()
        .find(|name| !holds_entry_types(name))
    else {
        return;
    };
    // The field `name` was assumed to hold the entry type, but it holds something else. Collect the
    // other fields of the entries that contain `name`. Skip entries that are not client operations,
    // such as nemesis entries.
    let other_fields = || {
        let shapes = table.shapes.iter().zip(&meanings_by_shape);
        shapes
            .filter(|(names, meanings)| names.contains(&name) && is_operation_shape(meanings))
            .flat_map(|(names, meanings)| names.iter().copied().zip(meanings.iter().copied()))
            .filter(|(other_name, _)| *other_name != name)
    };
    let function = other_fields().find(|(_, field)| *field == Field::Function);
    let function_field_name = function.map(|(other_name, _)| other_name);
    // If another field was assumed to hold the operation name, check whether the two guesses are
    // swapped. If there is no such field, check whether another field does the job of the entry
    // type.
    let holds_operation_name = match function_field_name {
        Some(other_name) => {
            names_with_inferred_meaning(table, dialect, Field::Function).contains(&other_name)
                && holds_entry_types(&other_name)
        }
        None => other_fields().any(|(_, field)| {
            matches!(
                field,
                Field::Kind | Field::Status | Field::Success | Field::Start
            )
        }),
    };
    if holds_operation_name {
        dialect.revise_field(table.cells.interned_text(name), Field::Function);
        if let Some(other_name) = function_field_name {
            dialect.revise_field(table.cells.interned_text(other_name), Field::Kind);
        }
    }
}

/// Reinterprets fields whose names suggest an end time. If a file has separate entries for
/// invocations and completions, the completion's own time is already the end time. A field named
/// `return` is then treated as the response, and any other end-time field is ignored.
///
/// There is one exception. If some entry has a start time (`Field::Start`) but no general timestamp
/// (`Field::Time`), the end-time fields really hold times. They are then left unchanged.
pub(super) fn revise_end_fields(table: &Table, dialect: &mut Dialect) {
    let has_start_but_no_time = |meanings: &Vec<Field>| {
        meanings.contains(&Field::Start) && !meanings.contains(&Field::Time)
    };
    if !dialect.has_invocations()
        || shape_meanings(table, dialect)
            .iter()
            .any(has_start_but_no_time)
    {
        return;
    }
    for name in names_with_inferred_meaning(table, dialect, Field::End) {
        let name = table.cells.interned_text(name);
        let is_answer = name.eq_ignore_ascii_case("return");
        dialect.revise_field(
            name,
            if is_answer {
                Field::Answer
            } else {
                Field::Ignored
            },
        );
    }
}
