//! The second stage of reading a history file. The first stage parses the file into a `Table`, with
//! one row per entry and one `Cell` per field value. This stage infers the meanings of the file's
//! field names and status words (such as `"OK"`). A [`Dialect`] holds these meanings. The user can
//! declare some of them, and this stage fills in the rest. The stage recognizes only exact matches
//! of known spellings.
//!
//! This module and its submodules [`names`] and [`layout`] infer the meaning of each field and each
//! entry type. An entry type (`Kind` in the code) is `invoke`, `ok`, `fail` or `info`. The other
//! submodules run later, after the rows have been converted to history entries. Module [`order`]
//! infers the order of the entries. Modules [`outcomes`] and [`answers`] infer whether each
//! operation succeeded. Module [`unknown`] examines the fields whose names are not recognized.

pub(super) mod answers;
mod layout;
pub(super) mod names;
mod order;
mod outcomes;
mod unknown;

use std::collections::BTreeSet;

use foldhash::HashSet;

use self::names::classify_field_name;
use super::dialect::Dialect;
use super::field::Field;
use super::parse::Table;
use crate::edn::{Cell, Value, look_up};
use crate::history::Kind;

/// The known spellings of each entry type, separated by spaces.
const ENTRY_TYPE_SPELLINGS: [(Kind, &str); 4] = [
    (
        Kind::Invoke,
        "invoke invoked invocation call called request req begin start started submit submitted",
    ),
    (
        Kind::Ok,
        "ok return returned response respond resp reply complete completed completion success \
         succeeded end finish finished ack acked committed",
    ),
    (
        Kind::Fail,
        "fail failed failure abort aborted reject rejected refused",
    ),
    (
        Kind::Info,
        "info unknown indeterminate timeout timedout crash crashed maybe lost error",
    ),
];

/// Returns a copy of `user_dialect`, extended with the meanings that can be inferred from `table`.
pub(super) fn infer_dialect(table: &Table, user_dialect: &Dialect) -> Dialect {
    let mut dialect = user_dialect.clone();
    for name in table.names() {
        infer_field(table.cells.interned_text(name), &mut dialect);
    }
    layout::infer_operation_field(table, &mut dialect);
    infer_nested_request_fields(table, &mut dialect);
    infer_entry_types(table, &mut dialect);
    layout::revise_end_fields(table, &mut dialect);
    dialect
}

fn infer_field(name: &str, dialect: &mut Dialect) {
    let (field, rank) = classify_field_name(name);
    if field != Field::Other {
        dialect.infer_field(name, field, rank);
    }
}

/// Returns the meanings of the fields, indexed by shape and then by column. A row's *shape* is its
/// list of field names.
fn shape_meanings(table: &Table, dialect: &Dialect) -> Vec<Vec<Field>> {
    let field = |name: &u32| {
        dialect
            .field(table.cells.interned_text(*name))
            .unwrap_or(Field::Other)
    };
    table
        .shapes
        .iter()
        .map(|names| names.iter().map(field).collect())
        .collect()
}

/// Returns the distinct values of all fields for which `select` returns true. `select` receives the
/// meaning of one field, and the meanings of all fields in the same row.
fn distinct_values_by_meaning(
    table: &Table,
    dialect: &Dialect,
    select: impl Fn(Field, &[Field]) -> bool,
) -> Vec<Cell> {
    let shapes = shape_meanings(table, dialect);
    distinct_values_by_name(table, |shape, name| {
        let field = dialect.field(table.cells.interned_text(name));
        select(field.unwrap_or(Field::Other), &shapes[shape])
    })
}

/// Like `distinct_values_by_meaning`, but `select` receives the index of the row's shape and the
/// interned name of one field.
fn distinct_values_by_name(table: &Table, select: impl Fn(usize, u32) -> bool) -> Vec<Cell> {
    let columns: Vec<Vec<usize>> = (table.shapes.iter().enumerate())
        .map(|(shape, names)| {
            (0..names.len())
                .filter(|column| select(shape, names[*column]))
                .collect()
        })
        .collect();
    let (mut values, mut seen) = (Vec::new(), HashSet::default());
    if columns.iter().all(Vec::is_empty) {
        return values;
    }
    // A value usually equals one of the last two values seen. Comparing it with those two is faster
    // than a set lookup.
    let mut recent_values = [Cell::ABSENT; 2];
    for row in table.rows() {
        for value in columns[row.shape].iter().map(|column| row.values[*column]) {
            if !recent_values.contains(&value) {
                recent_values = [value, recent_values[0]];
                values.extend(seen.insert(value).then_some(value));
            }
        }
    }
    values
}

/// Infers the meanings of nested fields, for files that store each request as a map. Examples are
/// `{"input": {"op": "put"}}` and `{"op": {"Insert": {"key": 1}}}`.
fn infer_nested_request_fields(table: &Table, dialect: &mut Dialect) {
    // The table has a compact form for simple values, but must store each map as a full `Value`. A
    // table without full values therefore has no nested fields.
    if !table.cells.has_full_values() {
        return;
    }
    let may_be_request = |field, shape: &[Field]| {
        field == Field::Function || (field == Field::Value && !shape.contains(&Field::Function))
    };
    let mut names = BTreeSet::new();
    for cell in distinct_values_by_meaning(table, dialect, may_be_request) {
        let Some(map) = table.cells.as_full_value(cell).and_then(Value::as_map) else {
            continue;
        };
        // A map with a single entry may be an enum variant, such as `{"Insert": {"key": 1}}`. The
        // fields are then in the inner map.
        let variant = map.iter().next().filter(|_| map.len() == 1);
        let fields = variant
            .and_then(|(_, content)| content.as_map())
            .unwrap_or(map);
        names.extend(fields.iter().filter_map(|(name, _)| name.as_name()));
    }
    names
        .into_iter()
        .for_each(|name| infer_field(name, dialect));
}

/// Returns the entry type that a value denotes, or `None` if the value is not recognized.
fn recognize_entry_type(table: &Table, cell: Cell) -> Option<Kind> {
    match (cell.as_int(), cell) {
        // Histories for the Porcupine checker use 0 or `false` for an invocation, and 1 or `true`
        // for a completion.
        (Some(0), _) | (_, Cell::FALSE) => Some(Kind::Invoke),
        (Some(1), _) | (_, Cell::TRUE) => Some(Kind::Ok),
        _ => look_up(&ENTRY_TYPE_SPELLINGS, table.cells.as_name(cell)?),
    }
}

fn infer_entry_types(table: &Table, dialect: &mut Dialect) {
    let pair_with_entry_type =
        |cell: Cell| Some((table.cells.value(cell), recognize_entry_type(table, cell)?));
    let words = distinct_values_by_meaning(table, dialect, |field, _| field == Field::Kind);
    let mut types: Vec<_> = words.into_iter().filter_map(pair_with_entry_type).collect();
    // A status field can also mark an invocation, as in `"status": "started"`. But if the file has
    // a field for the start time, a status of 0 is a result code, which `recognize_entry_type`
    // would mistake for an invocation. In that case, consider only statuses that are words.
    if shape_meanings(table, dialect)
        .concat()
        .contains(&Field::Status)
    {
        let statuses =
            distinct_values_by_meaning(table, dialect, |field, _| field == Field::Status)
                .into_iter();
        let has_start_field = shape_meanings(table, dialect)
            .concat()
            .contains(&Field::Start);
        let statuses =
            statuses.filter(|status| !has_start_field || table.cells.as_name(*status).is_some());
        types.extend(
            statuses
                .filter_map(pair_with_entry_type)
                .filter(|(_, kind)| *kind == Kind::Invoke),
        );
    }
    for (word, kind) in types {
        dialect.infer_type(&word, kind);
    }
}
