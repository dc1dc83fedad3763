//! The second stage: completes a [`Dialect`] from the names and words in a table. It accepts exact, known spellings only.
//!
//! [`names`] and this module decide what fields and types mean. The meaning of [`answers`] depends on the operation, so it is
//! inferred once the entries are paired. [`unknown`] examines the fields that are left.

pub(super) mod answers;
pub(super) mod names;
mod unknown;

use std::collections::BTreeSet;

use foldhash::HashSet;

use self::names::classify;
use super::dialect::Dialect;
use super::field::Field;
use super::parse::Table;
use crate::edn::{Cell, Value, look_up};
use crate::history::Kind;

/// The spellings of the type of an entry.
const TYPES: [(Kind, &str); 4] = [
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

/// Returns the given dialect with a meaning for every known field and type in the table.
pub(super) fn infer(table: &Table, given: &Dialect) -> Dialect {
    let mut dialect = given.clone();
    let mut seen = HashSet::default();
    for name in table
        .shapes
        .iter()
        .flatten()
        .filter(|name| seen.insert(**name))
    {
        infer_field(table.cells.named(*name), &mut dialect);
    }
    infer_requests(table, &mut dialect);
    infer_types(table, &mut dialect);
    dialect
}

fn infer_field(name: &str, dialect: &mut Dialect) {
    let (field, rank) = classify(name);
    if field != Field::Other {
        dialect.infer_field(name, field, rank);
    }
}

/// Returns the fields of each shape.
fn meanings(table: &Table, dialect: &Dialect) -> Vec<Vec<Field>> {
    let field = |name: &u32| {
        dialect
            .field(table.cells.named(*name))
            .unwrap_or(Field::Other)
    };
    table
        .shapes
        .iter()
        .map(|names| names.iter().map(field).collect())
        .collect()
}

/// Returns the distinct values of the fields that `select` picks by their meaning and that of the others in their entry.
fn values(table: &Table, dialect: &Dialect, select: impl Fn(Field, &[Field]) -> bool) -> Vec<Cell> {
    let columns: Vec<Vec<usize>> = meanings(table, dialect)
        .iter()
        .map(|shape| {
            (0..shape.len())
                .filter(|at| select(shape[*at], shape))
                .collect()
        })
        .collect();
    let (mut values, mut seen) = (Vec::new(), HashSet::default());
    for row in table.rows() {
        let selected = columns[row.shape].iter().map(|at| row.values[*at]);
        values.extend(selected.filter(|value| seen.insert(*value)));
    }
    values
}

/// Names the fields inside requests such as `{"input": {"op": "put"}}` and `{"op": {"Insert": {"key": 1}}}`.
fn infer_requests(table: &Table, dialect: &mut Dialect) {
    if !table.cells.has_others() {
        return;
    }
    let may_be_request = |field, shape: &[Field]| {
        field == Field::Function || (field == Field::Value && !shape.contains(&Field::Function))
    };
    let mut names = BTreeSet::new();
    for cell in values(table, dialect, may_be_request) {
        let Some(map) = table.cells.as_other(cell).and_then(Value::as_map) else {
            continue;
        };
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

fn infer_types(table: &Table, dialect: &mut Dialect) {
    let known = |cell: Cell| {
        let value = table.cells.value(cell);
        let kind = match (cell.as_int(), cell) {
            // Porcupine numbers its events, or says whether one is a return.
            (Some(0), _) | (_, Cell::FALSE) => Kind::Invoke,
            (Some(1), _) | (_, Cell::TRUE) => Kind::Ok,
            _ => look_up(&TYPES, table.cells.as_name(cell)?)?,
        };
        Some((value, kind))
    };
    let mut words = values(table, dialect, |field, _| field == Field::Kind);
    // Some tools put the function under `type`, and the type under a name such as `action`.
    if words.iter().any(|word| known(*word).is_none()) {
        let is_swapped =
            |field, shape: &[Field]| field == Field::Function && shape.contains(&Field::Kind);
        words.extend(values(table, dialect, is_swapped));
    }
    let mut types: Vec<_> = words.into_iter().filter_map(known).collect();
    // A status can say that an operation begins, unless the entry has a type or describes a whole operation.
    if meanings(table, dialect).concat().contains(&Field::Status) {
        let statuses = values(table, dialect, |field, _| field == Field::Status).into_iter();
        let has_spans = meanings(table, dialect).concat().contains(&Field::Start);
        let statuses = statuses.filter(|it| !has_spans || table.cells.as_name(*it).is_some());
        types.extend(
            statuses
                .filter_map(known)
                .filter(|(_, kind)| *kind == Kind::Invoke),
        );
    }
    for (word, kind) in types {
        dialect.infer_type(&word, kind);
    }
}
