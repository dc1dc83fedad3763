//! Corrects the inferred meaning of fields that a file uses in an unusual way. For example, `type`
//! may hold the operation name, and `return` may hold a result instead of a time.

use super::{known_type, meanings, values_of};
use crate::external::reader::dialect::Dialect;
use crate::external::reader::field::{Field, Rank};
use crate::external::reader::parse::Table;

/// Returns the names that were inferred to have this meaning, highest rank first.
fn inferred_names(table: &Table, dialect: &Dialect, field: Field) -> Vec<u32> {
    let meaning = |name: &u32| dialect.meaning(table.cells.interned(*name));
    let mut names = table.names();
    names.retain(|name| meaning(name).is_some_and(|it| it.field == field && it.rank < Rank::Given));
    names.sort_by_key(|name| std::cmp::Reverse(meaning(name).map(|it| it.rank)));
    names
}

/// Handles files in which `type` holds the operation name, and a field such as `event`, `action` or
/// `status` holds the entry type.
pub(super) fn infer_operation_field(table: &Table, dialect: &mut Dialect) {
    let shapes = meanings(table, dialect);
    let is_operation = |shape: &[Field]| {
        let fields = [Field::Process, Field::Function, Field::Value, Field::Answer];
        fields.iter().any(|field| shape.contains(field))
    };
    let holds_types = |name: &u32| {
        let values = values_of(table, |shape, it| {
            it == *name && is_operation(&shapes[shape])
        });
        values.into_iter().all(|value| {
            value.is_nothing()
                || known_type(table, value).is_some()
                || dialect.kind(&table.cells.value(value)).is_some()
        })
    };
    let types = inferred_names(table, dialect, Field::Kind);
    let Some(&name) = types.iter().find(|name| !holds_types(name)) else {
        return;
    };
    // Consider only the shapes (lists of field names) of operations that have this field. This
    // excludes nemesis entries, for example.
    let other_fields = || {
        let shapes = table.shapes.iter().zip(&shapes);
        shapes
            .filter(|(names, shape)| names.contains(&name) && is_operation(shape))
            .flat_map(|(names, shape)| names.iter().copied().zip(shape.iter().copied()))
            .filter(|(other, _)| *other != name)
    };
    let function = other_fields().find(|(_, field)| *field == Field::Function);
    let function_name = function.map(|(other, _)| other);
    let is_operation_field = match function_name {
        Some(other) => {
            inferred_names(table, dialect, Field::Function).contains(&other) && holds_types(&other)
        }
        None => other_fields().any(|(_, field)| {
            matches!(
                field,
                Field::Kind | Field::Status | Field::Success | Field::Start
            )
        }),
    };
    if is_operation_field {
        dialect.revise_field(table.cells.interned(name), Field::Function);
        if let Some(other) = function_name {
            dialect.revise_field(table.cells.interned(other), Field::Kind);
        }
    }
}

/// Reinterprets fields such as `return` that were assumed to be end times. The assumption is wrong
/// if the file has separate invocation entries, unless those entries are timed by a start field.
pub(super) fn infer_ends(table: &Table, dialect: &mut Dialect) {
    let is_timed_by_start =
        |shape: &Vec<Field>| shape.contains(&Field::Start) && !shape.contains(&Field::Time);
    if !dialect.has_invocations() || meanings(table, dialect).iter().any(is_timed_by_start) {
        return;
    }
    for name in inferred_names(table, dialect, Field::End) {
        let name = table.cells.interned(name);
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
