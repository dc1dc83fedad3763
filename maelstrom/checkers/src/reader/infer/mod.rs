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
//!
//! # Variants that Eddy detects
//!
//! If a file can be read in two ways, a note says which one Eddy chose, and shows the option for the other.
//!
//! | what differs | forms |
//! |---|---|
//! | field names | `client`, `thread`, `worker`, `session` for `process`; `op`, `operation`, `method`, `action` for `f`; `event`, `phase` for `type`; `arg`, `args`, `input`, `payload` for `value`; `result`, `output`, `response` for the answer |
//! | operation names | `get`, `put`, `enq`, `compareAndSet`, `unlock` and similar |
//! | the operation under `type` | with the type under `event`, `action` or `status`, or in one entry per operation |
//! | types | `call`, `start`, `request`; `return`, `response`, `success`; `aborted`, `rejected`; `timeout`, `unknown`, `error` |
//! | one entry per operation, as in Porcupine | `call` and `return`, `start` and `end`, `t_start`, `callTime`, or `start` and `duration` |
//! | such an entry without a response | its end is missing, `null`, 0, -1 or the largest integer |
//! | requests as maps | `"input": {"op": "put", "key": "x", "value": 1}` |
//! | completions only, as in Elle's examples | checked without real time, with a note |
//! | times | `ts`, `t`, `timestamp`, `at`; units in the name (`time_us`) or the value (`"12ms"`); `2026-12-23T10:00:00.5Z`; `{"secs": 1, "nanos": 5}` |
//! | one client's log after another | merged by time, even if each client has its own `index` |
//! | keys | a field such as `lock`, `queue_name` or `topic`; `{"key": "x", "value": 1}`; `{"x": 1}` |
//! | arguments in a list | `[]`, `[1]`, `["x", 1]` |
//! | numbers in JSON | `1.0` is 1 |
//! | outcome fields | `status` or `code` with a known word or an HTTP code; flags such as `ok`, `acquired`, `failed`, `timed_out`, `found`; `error` |
//! | answers to a write | `null`, `"OK"`, `true`, a version or an identifier |
//! | refusals | `false`, `"busy"`, `{"acquired": false}`, `"ErrVersion"`, 409; for locks and `cas`, also 0 if success is 1, and -1 if success is 0 |
//! | answers to a read | `{"value": 1, "version": 7}`; `"1"` for 1 in JSON; `"not found"` or `"empty"` for no value; `"timeout"` for no answer |
//! | an empty queue or stack | also -1, 0, `""` and `false` |
//! | compare-and-set | `[from to]`, `[key [from to]]`, `[key from to]`, or fields such as `from` and `to`; answered with a flag, or the value found or left |
//! | transactions | steps `["read", k, v]` or `{"op": "r", "key": k}`; single steps such as `append` of `[k v]`; answered with all steps or one result per step |
//! | balances | a map, a list in account order, or records such as `{"id": 1, "balance": 5}`; up to nine decimal places |
//!
//! No model checks data that a write or an append returns, such as the old value, and a note says so.
//!
//! A word such as `"empty"` is an ordinary value if a client wrote it. An error that is not a known refusal makes its
//! operation indeterminate, and a note shows the option that makes it a refusal. In EDN with two entries per operation,
//! an `:error` beside `:ok` is only a remark, as in Jepsen.
//!
//! If one operation ends at the time when another client's begins, the two count as concurrent. If the result depends
//! on which came first, it is unknown.
//!
//! The unit of a Unix time follows from its size. If the clients are numbered, a named process counts as the nemesis,
//! unless it completes the same kind of operation as a client. An entry that lacks a necessary field is an error.
//!
//! Eddy does not guess the meaning of a word that it does not know. A status such as `"no conflict"` makes its
//! operation indeterminate. A violation that remains is reported, because it holds whatever the word means. Otherwise
//! the result is unknown, and the message shows the `--answer` option to pass. The same applies to `null` among answers
//! that report success, and to `null` as the answer to a `cas` when writes are answered with a word such as `"OK"`.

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
    let columns: Vec<Vec<usize>> = table
        .shapes
        .iter()
        .enumerate()
        .map(|(shape, names)| {
            (0..names.len())
                .filter(|column| select(shape, names[*column]))
                .collect()
        })
        .collect();
    let mut values = Vec::new();
    let mut seen = HashSet::default();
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
                if seen.insert(value) {
                    values.push(value);
                }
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
        let variant = if map.len() == 1 {
            map.iter().next()
        } else {
            None
        };
        let fields = variant
            .and_then(|(_, content)| content.as_map())
            .unwrap_or(map);
        names.extend(fields.iter().filter_map(|(name, _)| name.as_name()));
    }
    for name in names {
        infer_field(name, dialect);
    }
}

/// Returns the entry type that a value denotes, or `None` if the value is not recognized.
fn recognize_entry_type(table: &Table, cell: Cell) -> Option<Kind> {
    // Histories for the Porcupine checker use 0 or `false` for an invocation, and 1 or `true` for a
    // completion.
    if cell.as_int() == Some(0) || cell == Cell::FALSE {
        Some(Kind::Invoke)
    } else if cell.as_int() == Some(1) || cell == Cell::TRUE {
        Some(Kind::Ok)
    } else {
        look_up(&ENTRY_TYPE_SPELLINGS, table.cells.as_name(cell)?)
    }
}

fn infer_entry_types(table: &Table, dialect: &mut Dialect) {
    let mut words = distinct_values_by_meaning(table, dialect, |field, _| field == Field::Kind);
    words.extend(invocation_statuses(table, dialect));
    for word in words {
        if let Some(kind) = recognize_entry_type(table, word) {
            dialect.infer_type(&table.cells.value(word), kind);
        }
    }
}

/// Returns the statuses that mark an invocation, as in `"status": "started"`.
fn invocation_statuses(table: &Table, dialect: &Dialect) -> Vec<Cell> {
    let meanings = shape_meanings(table, dialect).concat();
    if !meanings.contains(&Field::Status) {
        return Vec::new();
    }
    let mut statuses =
        distinct_values_by_meaning(table, dialect, |field, _| field == Field::Status);
    // If the file has a field for the start time, a status of 0 is a result code, which
    // `recognize_entry_type` would mistake for an invocation. Consider only words in that case.
    if meanings.contains(&Field::Start) {
        statuses.retain(|status| table.cells.as_name(*status).is_some());
    }
    statuses.retain(|status| recognize_entry_type(table, *status) == Some(Kind::Invoke));
    statuses
}
