//! Unwraps the arguments of operations. For example, a history may record the argument 5 as
//! `{"key": "x", "value": 5}`, as `{"x": 5}` or as `[5]`.
//!
//! Such an argument is ambiguous: the map or list could also be the value that is written to a
//! register. The read operations in the history resolve this ambiguity, because a read takes no
//! value. If the reads are invoked with a map or an empty list, that map or list must be a wrapper.
//! All other arguments are then assumed to be wrapped the same way.
//!
//! A wrapper may also contain a *key* (`x` above). The key names the object to operate on.

use std::borrow::Cow;
use std::collections::BTreeSet;

use foldhash::HashMap;

use super::objects::{OperationPair, PairedOperations};
use super::operations::Role;
use super::{Keys, Options};
use eddy_checkers::edn::{Cell, Cells, Value};
use eddy_checkers::reader::{CliOption, Field, Transcript, format_option};

/// The fields that are recognized in a wrapper map.
const ARGUMENT_FIELDS: [Field; 5] = [
    Field::Key,
    Field::Value,
    Field::Answer,
    Field::Expected,
    Field::Replacement,
];

/// How the arguments of all operations are wrapped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Wrapping {
    /// A list of arguments, such as `[5]`, `[1 2]` or `[]`.
    List,
    /// A map with named fields, such as `{"value": 5}` or `{"key": "x", "value": 5}`.
    Fields,
    /// A map from the key to the value, such as `{"x": 5}`.
    SingleEntryMap,
}

/// Unwraps the arguments in place. `transcript` holds the entries of the history file.
///
/// Returns `Keys::Value` if each argument is now a `[key value]` pair, and `Keys::None` if the
/// arguments have no keys. Returns `None` if the arguments were not wrapped, or if the entries have
/// a separate key field.
///
/// # Errors
///
/// Returns a message for the user if the wrapper maps have an unrecognized field that may be the
/// key.
pub(super) fn unwrap_arguments(
    transcript: &mut Cow<'_, Transcript>,
    paired_operations: &PairedOperations,
    options: &Options<'_>,
    notes: &mut Vec<String>,
    cli_options: &mut Vec<CliOption>,
) -> Result<Option<Keys>, String> {
    let Some((wrapping, has_keys)) = detect_wrapping(transcript, paired_operations, options, notes)
    else {
        return Ok(None);
    };
    let lacks_keys =
        !has_keys && !transcript.has_any_field(&[Field::Key]) && options.keys != Some(Keys::None);
    if wrapping == Wrapping::Fields
        && lacks_keys
        && let Some(name) = find_possible_key_field(transcript, paired_operations)
    {
        return Err(format!(
            "if the field {name:?} of the arguments is a key, use {}. If not, use {}",
            format_option("field", "key", name),
            format_option("field", "ignore", name)
        ));
    }
    let positions: Vec<([u32; 2], Role)> = paired_operations
        .pairs(transcript)
        .map(|pair| (pair.positions, pair.role))
        .collect();
    let transcript = transcript.to_mut();
    let mut unwrapped_cells: HashMap<Cell, Cell> = HashMap::default();
    for ([invocation, completion], role) in positions {
        let argument = transcript.entries[invocation as usize].value;
        for position in [invocation, completion] {
            let cell = transcript.entries[position as usize].value;
            // The argument is always wrapped. A response is wrapped if it echoes the argument. If
            // the wrappers contain keys, the response to a query, such as a read, is wrapped too.
            let is_wrapped =
                transcript.cells.are_equal(cell, argument) || (has_keys && role == Role::Query);
            if is_wrapped {
                let inner = unwrapped_cells.entry(cell).or_insert_with(|| {
                    let value = transcript.cells.value(cell);
                    if options.strict && wrapping == Wrapping::Fields {
                        cli_options.extend(inferred_field_options(
                            &value,
                            &ARGUMENT_FIELDS,
                            transcript,
                        ));
                    }
                    let inner = wrapping.unwrap_value(&value, has_keys, transcript);
                    inner.map_or(cell, |inner| transcript.cells.store_value(&inner))
                });
                transcript.entries[position as usize].value = *inner;
            }
        }
    }
    let keys = if has_keys { Keys::Value } else { Keys::None };
    Ok((!transcript.has_any_field(&[Field::Key])).then_some(keys))
}

/// Returns the name of an unrecognized field that looks like a key. Such a field is present in
/// every wrapper map. It has more than one distinct value, and at least one value occurs twice.
fn find_possible_key_field<'t>(
    transcript: &'t Transcript,
    paired_operations: &PairedOperations,
) -> Option<&'t str> {
    let maps: Vec<_> = paired_operations
        .pairs(transcript)
        .filter_map(|pair| as_map_value(pair.invocation.value, &transcript.cells)?.as_map())
        .collect();
    maps.first()?.keys().find_map(|field| {
        let name = field.as_name().filter(|name| {
            matches!(
                transcript.meaning_of_field(name),
                Field::Other | Field::Label
            )
        })?;
        let values: BTreeSet<&Value> = maps
            .iter()
            .map(|map| map.get(field))
            .collect::<Option<_>>()?;
        (1 < values.len() && values.len() < maps.len()).then_some(name)
    })
}

/// Returns `(wrapping, has_keys)`: how the arguments are wrapped, and whether the wrappers contain
/// keys. Returns `None` if the arguments are not wrapped.
fn detect_wrapping(
    transcript: &Transcript,
    paired_operations: &PairedOperations,
    options: &Options<'_>,
    notes: &mut Vec<String>,
) -> Option<(Wrapping, bool)> {
    let cells = &transcript.cells;
    let pairs = || paired_operations.pairs(transcript);
    let any_argument_is_unneeded = || pairs().any(|pair| has_unneeded_argument(&pair));
    if pairs().all(|pair| has_argument_list(&pair, cells)) {
        return any_argument_is_unneeded().then_some((Wrapping::List, false));
    }
    // Skip the operations for which the history holds only a result. A result need not be wrapped.
    let arguments = || {
        pairs()
            .filter(|pair| has_unneeded_argument(pair) || !is_query_or_lock(pair))
            .map(|pair| pair.invocation.value)
    };
    if !arguments().all(|argument| as_map_value(argument, cells).is_some()) {
        return None;
    }
    let mut distinct_arguments: Vec<Cell> = arguments().collect();
    distinct_arguments.sort_by_key(|cell| cell.bits());
    distinct_arguments.dedup();
    let maps = || {
        distinct_arguments
            .iter()
            .filter_map(|cell| as_map_value(*cell, cells))
    };
    let has_key_field = maps().all(|map| field_with_meaning(map, Field::Key, transcript).is_some());
    let has_value_field = maps().any(|map| {
        Wrapping::Fields
            .unwrap_value(map, false, transcript)
            .is_some_and(|content| !content.is_nil())
    });
    let has_single_entry = |map: &Value| map.as_map().is_some_and(|entries| entries.len() == 1);
    let (wrapping, has_keys) = if has_key_field {
        (Wrapping::Fields, true)
    } else if has_value_field && any_argument_is_unneeded() {
        (Wrapping::Fields, false)
    } else if !has_value_field && maps().all(has_single_entry) {
        (Wrapping::SingleEntryMap, true)
    } else {
        return None;
    };
    let first = maps().next()?;
    if has_keys && options.keys == Some(Keys::None) {
        return (any_argument_is_unneeded() && has_value_field).then_some((wrapping, false));
    }
    if !any_argument_is_unneeded() {
        notes.push(format!(
            "values such as {first} were read as keys with values; if there is one object, use --keys none"
        ));
    }
    Some((wrapping, has_keys))
}

fn is_query_or_lock(pair: &OperationPair<'_>) -> bool {
    matches!(pair.role, Role::Query | Role::Lock)
}

/// Queries (such as reads) and lock operations need no argument. If such an operation has an
/// argument anyway, that argument can only be a wrapper. `has_single_value` means that the history
/// holds only the operation's result, and no argument.
fn has_unneeded_argument(pair: &OperationPair<'_>) -> bool {
    is_query_or_lock(pair) && !pair.invocation.has_single_value
}

/// Returns whether the argument is a list that is empty exactly if the operation needs no argument.
fn has_argument_list(pair: &OperationPair<'_>, cells: &Cells) -> bool {
    cells
        .as_seq(pair.invocation.value)
        .is_some_and(|arguments| arguments.is_empty() == is_query_or_lock(pair))
}

impl Wrapping {
    /// Unwraps `value`. Returns `[key argument]` if the wrapper contains a key, and otherwise only
    /// the argument. Returns `None` if `value` does not have this wrapping.
    fn unwrap_value(self, value: &Value, has_keys: bool, transcript: &Transcript) -> Option<Value> {
        let field_value = |meaning| field_with_meaning(value, meaning, transcript).cloned();
        match self {
            Wrapping::List => Some(match value.as_seq()? {
                [] => Value::Nil,
                [only_element] => only_element.clone(),
                _ => value.clone(),
            }),
            Wrapping::SingleEntryMap => {
                let map = value.as_map().filter(|map| map.len() == 1)?;
                let (key, value) = map.iter().next()?;
                Some(Value::vector([key.clone(), value.clone()]))
            }
            Wrapping::Fields if value.as_map().is_none() => None,
            Wrapping::Fields => {
                let new_value = [Field::Replacement, Field::Value, Field::Answer]
                    .into_iter()
                    .find_map(field_value);
                let argument = match (field_value(Field::Expected), new_value) {
                    (Some(expected), Some(new_value)) => Value::vector([expected, new_value]),
                    (_, value) => value.unwrap_or_default(),
                };
                if has_keys {
                    Some(Value::vector([field_value(Field::Key)?, argument]))
                } else {
                    Some(argument)
                }
            }
        }
    }
}

fn as_map_value(cell: Cell, cells: &Cells) -> Option<&Value> {
    cells
        .as_full_value(cell)
        .filter(|value| value.as_map().is_some())
}

/// Returns one `--field` command-line option for each field of `map` whose meaning was inferred.
/// Skips the fields whose meaning is not in `meanings`.
pub(super) fn inferred_field_options(
    map: &Value,
    meanings: &[Field],
    transcript: &Transcript,
) -> Vec<CliOption> {
    let names = map.as_map().into_iter().flatten();
    names
        .filter_map(|(name, _)| name.as_name())
        .filter(|name| meanings.contains(&transcript.meaning_of_field(name)))
        .filter_map(|name| transcript.inferred_option_for_name(name))
        .collect()
}

/// Returns the value of the field in `map` that has the given `meaning`, whatever the field's name
/// is.
pub(super) fn field_with_meaning<'v>(
    map: &'v Value,
    meaning: Field,
    transcript: &Transcript,
) -> Option<&'v Value> {
    let mut fields = map.as_map()?.iter();
    let has_meaning = |name: &Value| {
        name.as_name()
            .is_some_and(|name| transcript.meaning_of_field(name) == meaning)
    };
    fields
        .find(|(name, _)| has_meaning(name))
        .map(|(_, value)| value)
}
