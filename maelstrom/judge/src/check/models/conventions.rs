//! Infers two conventions of a history file: where its operations record their keys, and what a
//! counter's increment operation returns.
//!
//! A single operation is often ambiguous. For example, `[1 2]` can be a key and a value, or a
//! single value that is a list. The file as a whole is rarely ambiguous. If reads are invoked with
//! `nil`, the history has no keys and describes a single object, such as one register. If reads are
//! invoked with arguments like `[1 nil]`, the history has one object per key.
//!
//! This module uses these terms:
//!
//! * A *function* is a type of operation, such as `read` (Jepsen's `:f`).
//! * A *query* is a read, or a removal such as `dequeue`.
//! * A *label* is a field that might hold the key, such as `name` or `topic`.
//! * A `Transcript` is the parsed file, and a `Cell` is a handle to one value in it.

use super::objects::{OperationPair, PairedOperations};
use super::operations::{Function, Role};
use super::{Keys, Options};
use eddy_checkers::edn::{Cell, Cells};
use eddy_checkers::history::Kind;
use eddy_checkers::reader::{CliOption, Field, Transcript, format_option};

/// The conventions that all operations of a file follow.
#[derive(Debug)]
pub(super) struct Conventions {
    /// Where the operations record their keys.
    pub keys: Keys,
    /// The field that holds the keys. It is meaningless if the file has no such field.
    pub key_field: Field,
    /// Which total an increment returns, or `None` if increments do not return a total.
    pub returned_total: Option<ReturnedTotal>,
    /// The statistics for each function, by function index.
    pub stats: Vec<FunctionStats>,
    /// Whether the file follows Jepsen's conventions: reads return numbers or `nil`, and updates
    /// echo their argument.
    pub is_jepsen_style: bool,
}

/// The counter value that an increment returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReturnedTotal {
    /// The total after the increment, like Redis's `INCR`.
    After,
    /// The total before the increment, like fetch-and-add.
    Before,
}

/// The shape of an argument or a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Shape {
    /// `nil`, or a missing value.
    Nothing,
    /// `[key nil]` or `[key]`.
    OnlyKey,
    /// `[a b]`.
    Pair,
    /// `[a [b c]]`.
    Nested,
    /// `[a b c]`.
    Triple,
    Other,
}

/// The number of values of each shape.
#[derive(Clone, Debug, Default)]
struct ShapeCounts([usize; Shape::Other as usize + 1]);

impl ShapeCounts {
    fn record(&mut self, shape: Shape) {
        self.0[shape as usize] += 1;
    }

    fn add(&mut self, other: &ShapeCounts) {
        for (count, other_count) in self.0.iter_mut().zip(other.0) {
            *count += other_count;
        }
    }

    fn count(&self, shape: Shape) -> usize {
        self.0[shape as usize]
    }

    fn has(&self, shape: Shape) -> bool {
        self.count(shape) > 0
    }

    fn has_any(&self, shapes: &[Shape]) -> bool {
        shapes.iter().any(|shape| self.has(*shape))
    }

    /// Returns whether every value has one of `shapes`, which must be distinct.
    fn has_only(&self, shapes: &[Shape]) -> bool {
        let matching_count: usize = shapes.iter().map(|shape| self.count(*shape)).sum();
        matching_count == self.0.iter().sum::<usize>()
    }
}

/// The shapes that a key-value pair can have.
const KEYED_SHAPES: [Shape; 3] = [Shape::Pair, Shape::Nested, Shape::Triple];

impl Shape {
    fn classify(value: Cell, cells: &Cells) -> Shape {
        if value.is_nil_or_absent() {
            return Shape::Nothing;
        }
        match cells.as_seq(value) {
            Some([_]) => Shape::OnlyKey,
            Some([_, second]) if second.is_nil_or_absent() => Shape::OnlyKey,
            Some([_, second]) if cells.as_seq(*second).is_some_and(|inner| inner.len() == 2) => {
                Shape::Nested
            }
            Some([_, _]) => Shape::Pair,
            Some([_, _, _]) => Shape::Triple,
            _ => Shape::Other,
        }
    }
}

/// The shapes of the arguments and responses of one function.
#[derive(Clone, Debug, Default)]
pub(super) struct FunctionStats {
    arguments: ShapeCounts,
    responses: ShapeCounts,
    /// The number of operations for which the file records a response but no argument. This happens
    /// in files that record only one value per operation.
    response_only_count: usize,
}

impl FunctionStats {
    /// Returns whether the file records this function's arguments only in completions. This is
    /// assumed if no invocation holds more than a key, but some completion holds a value.
    pub(super) fn is_argument_in_completion(&self) -> bool {
        self.arguments.has_only(&[Shape::Nothing, Shape::OnlyKey])
            && !self.responses.has_only(&[Shape::Nothing])
    }

    /// Adds up the statistics of the functions that have one of these roles.
    fn total(functions: &[Function], stats: &[FunctionStats], roles: &[Role]) -> FunctionStats {
        let mut total = FunctionStats::default();
        for (function, stats) in functions.iter().zip(stats) {
            if roles.contains(&function.role) {
                total.arguments.add(&stats.arguments);
                total.responses.add(&stats.responses);
                total.response_only_count += stats.response_only_count;
            }
        }
        total
    }
}

impl Conventions {
    /// Infers the conventions from all operations of a file. `keys` says where the keys are, if the
    /// caller already knows. Whenever this function has to guess, it appends a note for the user to
    /// `notes`.
    pub(super) fn infer(
        transcript: &Transcript,
        paired_operations: &PairedOperations,
        keys: Option<Keys>,
        options: &Options<'_>,
        notes: &mut Vec<String>,
    ) -> Conventions {
        let cells = &transcript.cells;
        let functions = paired_operations.functions;
        let mut stats = vec![FunctionStats::default(); functions.len()];
        let mut is_jepsen_style = !functions.iter().any(Function::is_removal);
        let is_number_or_nil = |cell: &Cell| cell.is_nil_or_absent() || cell.as_int().is_some();
        for pair in paired_operations.pairs(transcript) {
            let stats = &mut stats[pair.function];
            let is_value_a_response = pair.is_value_a_response(transcript);
            stats.response_only_count += usize::from(is_value_a_response);
            let argument = if is_value_a_response {
                Cell::NIL
            } else {
                pair.invocation.value
            };
            stats.arguments.record(Shape::classify(argument, cells));
            if pair.completion.kind != Some(Kind::Ok) {
                continue;
            }
            let response = pair.completion.value;
            stats.responses.record(Shape::classify(response, cells));
            is_jepsen_style &= match (pair.role, cells.as_seq(response)) {
                (Role::Query, Some(parts)) => parts.last().is_none_or(is_number_or_nil),
                (Role::Query, None) => is_number_or_nil(&response),
                _ => cells.are_equal(response, argument),
            };
        }
        let has_key_field = transcript.has_any_field(&[Field::Key])
            && paired_operations
                .pairs(transcript)
                .any(|pair| !pair.field_value(Field::Key, transcript).is_absent());
        let key_field = if has_key_field {
            Field::Key
        } else {
            Field::Label
        };
        let keys = keys.unwrap_or_else(|| {
            if has_key_field {
                return Keys::Field;
            }
            match infer_keys_in_values(functions, &stats, notes) {
                Keys::None if should_use_labels_as_keys(transcript, paired_operations, notes) => {
                    Keys::Field
                }
                keys => keys,
            }
        });
        Conventions {
            keys,
            key_field,
            returned_total: infer_returned_total(transcript, paired_operations, options, notes),
            stats,
            is_jepsen_style,
        }
    }

    /// Returns the command-line options that reproduce these conventions. `has_nonstandard_keys` is
    /// true if the file records keys differently from Jepsen.
    pub(super) fn cli_options(
        &self,
        transcript: &Transcript,
        paired_operations: &PairedOperations,
        options: &Options<'_>,
        has_nonstandard_keys: bool,
    ) -> Vec<CliOption> {
        let location = match self.keys {
            Keys::Field => "field",
            Keys::Value => "value",
            Keys::None => "none",
        };
        let mut cli_options = Vec::new();
        // Omit `--keys none` if it merely restates the default. The explicit option has a side
        // effect: Eddy no longer checks whether an unrecognized field might hold keys.
        let should_report_keys =
            self.keys != Keys::None || has_nonstandard_keys || options.keys.is_some();
        if should_report_keys {
            let keys_option = format!("--keys {location}");
            cli_options.push(if has_nonstandard_keys && options.keys.is_none() {
                CliOption::inferred(keys_option)
            } else {
                CliOption::not_inferred(keys_option)
            });
        }
        if self.keys == Keys::Field
            && self.key_field == Field::Label
            && let Some(first) = paired_operations.pairs(transcript).next()
            && let Some(label) = transcript.field_name_for(first.invocation, Field::Label)
        {
            cli_options.push(CliOption::inferred(format_option("field", "key", label)));
        }
        if paired_operations
            .functions
            .iter()
            .any(|function| function.role == Role::Increment)
        {
            let returns_total = self.returned_total.is_some();
            let increments_option = format!(
                "--increments-return {}",
                if returns_total { "sum" } else { "argument" }
            );
            let is_inferred = returns_total && options.increments_return_sums.is_none();
            cli_options.push(if is_inferred {
                CliOption::inferred(increments_option)
            } else {
                CliOption::not_inferred(increments_option)
            });
        }
        cli_options
    }

    /// Returns the outer key of an operation that has two keys, or `None` for any other operation.
    /// The *inner* key is part of the operation's value. The *outer* key is in a separate field,
    /// which the user has declared to be a key field.
    pub(super) fn outer_key(
        &self,
        pair: &OperationPair<'_>,
        transcript: &Transcript,
    ) -> Option<Cell> {
        if self.keys != Keys::Value || self.key_field != Field::Key {
            return None;
        }
        let is_declared = transcript
            .dialect
            .is_declared_key(transcript.field_name_for(pair.invocation, Field::Key)?);
        is_declared.then(|| pair.field_value(Field::Key, transcript))
    }
}

/// Returns whether to use the labels as keys, and adds a note if so. Labels are used if every
/// operation has a label, and at least two labels differ.
fn should_use_labels_as_keys(
    transcript: &Transcript,
    paired_operations: &PairedOperations,
    notes: &mut Vec<String>,
) -> bool {
    let pairs = || paired_operations.pairs(transcript);
    let labels = || pairs().map(|pair| pair.field_value(Field::Label, transcript));
    let are_all_labels_equal = || labels().is_sorted_by(|a, b| a == b);
    let name = pairs()
        .next()
        .and_then(|first| transcript.field_name_for(first.invocation, Field::Label));
    let Some(name) = name else {
        return false;
    };
    if labels().any(Cell::is_nil_or_absent) || are_all_labels_equal() {
        return false;
    }
    let ignore = format_option("field", "ignore", name);
    notes.push(format!(
        "the field {name:?} was read as the key; if there is one object, use {ignore}"
    ));
    true
}

/// Infers whether each operation's value begins with a key, as in `[key value]`. Returns
/// `Keys::Value` if so, and `Keys::None` otherwise.
fn infer_keys_in_values(
    functions: &[Function],
    stats: &[FunctionStats],
    notes: &mut Vec<String>,
) -> Keys {
    use Shape::{Nested, Nothing, OnlyKey, Other, Pair, Triple};
    let total = |roles: &[Role]| FunctionStats::total(functions, stats, roles);
    let queries = total(&[Role::Query]);
    let cas_arguments = total(&[Role::Cas]).arguments;
    let lock_arguments = total(&[Role::Lock]).arguments;
    let update_arguments = total(&[Role::Update, Role::Cas, Role::Increment]).arguments;
    let updates_have_keys =
        update_arguments.has_any(&KEYED_SHAPES) && update_arguments.has_only(&KEYED_SHAPES);

    // Queries are the best evidence, because a query's only possible argument is a key.
    let queries_have_bare_keys = updates_have_keys && queries.arguments.has(Other);
    if queries.arguments.has(OnlyKey) || queries_have_bare_keys {
        return Keys::Value;
    }
    if queries.arguments.has(Nothing) {
        let responses_have_keys = queries.responses.has_any(&[OnlyKey, Pair, Nested])
            && !queries.responses.has_any(&[Triple, Other]);
        if !updates_have_keys || !responses_have_keys {
            return Keys::None;
        }
        // Updates and responses look like `[key value]`, but the queries show no key. If the file
        // records only the responses of queries, their keys may simply be unrecorded, so assume
        // that there are keys. Otherwise assume a single object whose values are pairs.
        let response_only_count: usize = stats.iter().map(|stats| stats.response_only_count).sum();
        let (keys, assumption, alternative) =
            if response_only_count == queries.arguments.count(Nothing) {
                (
                    Keys::Value,
                    "as keys with values; if there is one object",
                    "none",
                )
            } else {
                (Keys::None, "as a whole; if they begin with a key", "value")
            };
        notes.push(format!(
            "values such as [1 2] were read {assumption}, use --keys {alternative}"
        ));
        return keys;
    }
    if queries.arguments.has_any(&[Pair, Nested]) || cas_arguments.has_any(&[Nested, Triple]) {
        return Keys::Value;
    }
    if cas_arguments.has(Pair) {
        return Keys::None;
    }
    if lock_arguments.has(Other) && !lock_arguments.has_any(&[OnlyKey, Nothing]) {
        notes.push(
            "the values of locks were read as their names; if there is one lock, use --keys none"
                .to_owned(),
        );
        return Keys::Value;
    }
    if lock_arguments.has(OnlyKey) || updates_have_keys {
        Keys::Value
    } else {
        Keys::None
    }
}

const ASSUMED_TOTALS_NOTE: &str = "the answers of increments were read as the sum; if they repeat the argument or only \
                                 acknowledge it, use --increments-return argument";

/// Infers whether an increment returns the counter's old total or its new total. Returns `None` if
/// it returns neither, for example because it only echoes its argument.
fn infer_returned_total(
    transcript: &Transcript,
    paired_operations: &PairedOperations,
    options: &Options<'_>,
    notes: &mut Vec<String>,
) -> Option<ReturnedTotal> {
    if !paired_operations
        .functions
        .iter()
        .any(|function| function.role == Role::Increment)
    {
        return None;
    }
    let evidence = CounterEvidence::collect(transcript, paired_operations, options);
    let returns_total = match options.increments_return_sums {
        Some(declared) => declared,
        None => evidence.infer_returns_total(notes),
    };
    if !returns_total || evidence.response_count == 0 {
        return None;
    }
    // With subtractions, a new total can be low too, so a low response proves nothing.
    if evidence.has_response_too_low_for_new_total
        && !has_subtractions(transcript, paired_operations)
    {
        Some(ReturnedTotal::Before)
    } else {
        Some(ReturnedTotal::After)
    }
}

/// What the numeric responses of a counter reveal about its increments.
struct CounterEvidence {
    /// The number of increments with a numeric response.
    response_count: usize,
    smallest_response: i64,
    largest_response: i64,
    largest_read: i64,
    has_non_echo_response: bool,
    /// A new total is normally at least the counter's initial value plus the amount added. A lower
    /// response therefore suggests that increments return the old total.
    has_response_too_low_for_new_total: bool,
    /// Whether the function has a name like `incr` in the file, rather than `add` or `subtract`.
    /// Functions with such names usually return the total.
    has_incr_like_name: bool,
}

impl CounterEvidence {
    fn collect(
        transcript: &Transcript,
        paired_operations: &PairedOperations,
        options: &Options<'_>,
    ) -> CounterEvidence {
        let mut evidence = CounterEvidence {
            response_count: 0,
            smallest_response: i64::MAX,
            largest_response: 0,
            largest_read: 0,
            has_non_echo_response: false,
            has_response_too_low_for_new_total: false,
            has_incr_like_name: false,
        };
        let initial = options.initial.as_int().unwrap_or(0);
        for pair in paired_operations
            .pairs(transcript)
            .filter(|pair| pair.completion.kind == Some(Kind::Ok))
        {
            let Some(response) = counter_number(pair.completion.value, &transcript.cells) else {
                continue;
            };
            let function = &paired_operations.functions[pair.function];
            match function.role {
                Role::Query => evidence.largest_read = evidence.largest_read.max(response),
                Role::Increment if !pair.completion.has_single_value => {
                    evidence.record_increment(transcript, &pair, function, response, initial);
                }
                _ => {}
            }
        }
        evidence
    }

    fn record_increment(
        &mut self,
        transcript: &Transcript,
        pair: &OperationPair<'_>,
        function: &Function,
        response: i64,
        initial: i64,
    ) {
        self.response_count += 1;
        self.smallest_response = self.smallest_response.min(response);
        self.largest_response = self.largest_response.max(response);

        let argument = counter_number(pair.invocation.value, &transcript.cells);
        let has_answer_field = !transcript
            .field_value(pair.completion, Field::Answer)
            .is_absent();
        self.has_non_echo_response |= argument != Some(response) || has_answer_field;

        let sign = if function.name == "subtract" { -1 } else { 1 };
        let delta = argument.unwrap_or(1) * sign;
        self.has_response_too_low_for_new_total |=
            delta > 0 && response < initial.saturating_add(delta);

        let recorded_name = transcript.cells.interned_text(pair.invocation.function);
        self.has_incr_like_name |= !recorded_name.eq_ignore_ascii_case(function.name);
    }

    /// Infers whether increments return a total. Adds a note if the evidence is weak.
    fn infer_returns_total(&self, notes: &mut Vec<String>) -> bool {
        if !self.has_non_echo_response {
            // Every response equals its argument, so the responses are probably echoes, as in
            // Jepsen. Treat them as totals if the function has a name like `incr`, and no read
            // returned more than the largest response.
            let returns_total =
                self.has_incr_like_name && self.largest_read <= self.largest_response;
            if returns_total && self.response_count > 1 {
                notes.push(ASSUMED_TOTALS_NOTE.to_owned());
            }
            return returns_total;
        }
        if self.smallest_response != self.largest_response {
            return true;
        }
        // All increments returned the same number. If reads show that the counter changed, that
        // number is a mere acknowledgment, not a total.
        let response = self.smallest_response;
        if self.response_count > 2 && self.largest_read > 1 && self.largest_read != response {
            notes.push(format!(
                "all increments were answered with {response}, which was read as an \
                 acknowledgement; if it is the sum, use --increments-return sum"
            ));
            return false;
        }
        notes.push(ASSUMED_TOTALS_NOTE.to_owned());
        true
    }
}

/// Returns whether any operation tries to decrease the counter.
fn has_subtractions(transcript: &Transcript, paired_operations: &PairedOperations) -> bool {
    paired_operations.pairs(transcript).any(|pair| {
        let function = &paired_operations.functions[pair.function];
        let argument = counter_number(pair.invocation.value, &transcript.cells);
        let is_negative = argument.is_some_and(i64::is_negative);
        function.role == Role::Increment && is_negative != (function.name == "subtract")
    })
}

/// Returns the number in a counter's argument or response, which may have the form `[key number]`.
fn counter_number(value: Cell, cells: &Cells) -> Option<i64> {
    match cells.as_seq(value) {
        Some([_, last]) => cells.coerce_to_int(*last),
        _ => cells.coerce_to_int(value),
    }
}
