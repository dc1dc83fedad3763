//! Scans a history file to infer the location of keys and the return value of increment operations.
//!
//! A single operation is often ambiguous: `[1 2]` can be a key and a value, or just a value. The
//! file as a whole is rarely ambiguous. If reads are invoked with `nil`, there is one object, and
//! if they are invoked with `[1 nil]`, there are several.

use super::objects::{Pair, Pairing};
use super::operations::{Function, Role};
use super::{Keys, Options};
use crate::edn::{Cell, Cells};
use crate::external::reader::{Choice, Field, Transcript, option};
use crate::history::Kind;

/// The conventions that all operations of a file follow.
#[derive(Debug)]
pub(super) struct Survey {
    pub keys: Keys,
    /// The field that holds the keys, if they are in a field.
    pub key_field: Field,
    /// Whether an increment returns the old or the new total, or `None` if it returns its argument.
    pub returns_sums: Option<Sum>,
    /// Statistics about the operations of each function.
    pub stats: Vec<FunctionStats>,
    /// Whether the file follows Jepsen's conventions: reads return numbers or `nil`, and updates
    /// echo their argument.
    pub is_plain: bool,
}

/// The counter value that an increment returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sum {
    /// The total after the increment, like Redis's `INCR`.
    After,
    /// The total before the increment, like fetch-and-add.
    Before,
}

/// The shape of a value. The first two variants contain no payload.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Form {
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
type Forms = [usize; 6];

/// The shapes that a key-value pair can have.
const KEYED: [Form; 3] = [Form::Pair, Form::Nested, Form::Triple];

impl Form {
    fn of(value: Cell, cells: &Cells) -> Form {
        match cells.as_seq(value) {
            _ if value.is_nothing() => Form::Nothing,
            Some([_]) => Form::OnlyKey,
            Some([_, second]) if second.is_nothing() => Form::OnlyKey,
            Some([_, second]) if cells.as_seq(*second).is_some_and(|inner| inner.len() == 2) => {
                Form::Nested
            }
            Some([_, _]) => Form::Pair,
            Some([_, _, _]) => Form::Triple,
            _ => Form::Other,
        }
    }
}

/// The shapes of the arguments and responses of one function.
#[derive(Clone, Debug, Default)]
pub(super) struct FunctionStats {
    arguments: Forms,
    answers: Forms,
    /// The number of operations whose entry has a single value for both argument and response.
    single_entry_count: usize,
}

impl FunctionStats {
    /// Returns whether the arguments are recorded only in completions.
    pub fn is_recorded_late(&self) -> bool {
        let [_, _, arguments @ ..] = self.arguments;
        let [_, answers @ ..] = self.answers;
        arguments.iter().sum::<usize>() == 0 && answers.iter().sum::<usize>() > 0
    }
}

impl Survey {
    /// Infers the conventions from all operations of a file, and appends any assumptions to
    /// `notes`. `keys` is the location of the keys, if already known.
    pub fn of(
        transcript: &Transcript,
        pairing: &Pairing,
        keys: Option<Keys>,
        options: &Options<'_>,
        notes: &mut Vec<String>,
    ) -> Survey {
        let (cells, functions) = (&transcript.cells, pairing.functions);
        let mut stats = vec![FunctionStats::default(); functions.len()];
        let mut is_plain = !functions.iter().any(Function::is_removal);
        let is_number = |cell: &Cell| cell.is_nothing() || cell.as_int().is_some();
        for pair in pairing.pairs(transcript) {
            let stats = &mut stats[pair.function];
            let is_answer = pair.is_answer(transcript);
            stats.single_entry_count += usize::from(is_answer);
            let argument = if is_answer {
                Cell::NIL
            } else {
                pair.invocation.value
            };
            stats.arguments[Form::of(argument, cells) as usize] += 1;
            if pair.completion.kind != Some(Kind::Ok) {
                continue;
            }
            let answer = pair.completion.value;
            stats.answers[Form::of(answer, cells) as usize] += 1;
            is_plain &= match (pair.role, cells.as_seq(answer)) {
                (Role::Query, Some(parts)) => parts.last().is_none_or(is_number),
                (Role::Query, None) => is_number(&answer),
                _ => cells.are_equal(answer, argument),
            };
        }
        let has_field = |field| {
            let mut pairs = pairing.pairs(transcript);
            transcript.has(&[field]) && pairs.any(|pair| !pair.field(field, transcript).is_absent())
        };
        let (keys, key_field) = match keys {
            _ if has_field(Field::Key) => (keys.unwrap_or(Keys::Field), Field::Key),
            Some(keys) => (keys, Field::Label),
            None => match keys_in_values(functions, &stats, notes) {
                Keys::None if are_labels_keys(transcript, pairing, notes) => {
                    (Keys::Field, Field::Label)
                }
                keys => (keys, Field::Label),
            },
        };
        Survey {
            keys,
            key_field,
            returns_sums: returned_sum(transcript, pairing, options, notes),
            stats,
            is_plain,
        }
    }

    /// Returns the command-line flags that reproduce the inferred conventions.
    /// `has_nonstandard_keys` is true if the file does not record keys the way Jepsen does.
    pub fn choices(
        &self,
        transcript: &Transcript,
        pairing: &Pairing,
        options: &Options<'_>,
        is_unusual: bool,
    ) -> Vec<Choice> {
        let location = match self.keys {
            Keys::Field => "field",
            Keys::Value => "value",
            Keys::None => "none",
        };
        let keys = format!("--keys {location}");
        let mut choices = vec![if is_unusual && options.keys.is_none() {
            Choice::inferred(keys)
        } else {
            Choice::standard(keys)
        }];
        // Omit `--keys none` if it is only the default, because passing it would stop an unrecognized field from being
        // considered as the key.
        choices.retain(|_| self.keys != Keys::None || is_unusual || options.keys.is_some());
        let first = pairing.pairs(transcript).next();
        let label = first.and_then(|first| transcript.name_of(first.invocation, Field::Label));
        if let Some(label) =
            label.filter(|_| (self.keys, self.key_field) == (Keys::Field, Field::Label))
        {
            choices.push(Choice::inferred(option("field", "key", label)));
        }
        if pairing
            .functions
            .iter()
            .any(|it| it.role == Role::Increment)
        {
            let is_sum = self.returns_sums.is_some();
            let returned = format!(
                "--increments-return {}",
                if is_sum { "sum" } else { "argument" }
            );
            let is_inferred = is_sum && options.increments_return_sums.is_none();
            choices.push(if is_inferred {
                Choice::inferred(returned)
            } else {
                Choice::standard(returned)
            });
        }
        choices
    }

    /// If operations have both a user-declared key field and a key inside their value, returns the field's contents.
    pub fn outer_key(&self, pair: &Pair<'_>, transcript: &Transcript) -> Option<Cell> {
        if (self.keys, self.key_field) != (Keys::Value, Field::Key) {
            return None;
        }
        let is_given = transcript
            .dialect
            .is_given_key(transcript.name_of(pair.invocation, Field::Key)?);
        is_given.then(|| pair.field(Field::Key, transcript))
    }
}

/// Returns whether every operation has a field such as `name` or `topic`, and that field has at
/// least two distinct values.
fn are_labels_keys(transcript: &Transcript, pairing: &Pairing, notes: &mut Vec<String>) -> bool {
    let pairs = || pairing.pairs(transcript);
    let labels = || pairs().map(|pair| pair.field(Field::Label, transcript));
    let name = pairs()
        .next()
        .and_then(|first| transcript.name_of(first.invocation, Field::Label));
    let Some(name) =
        name.filter(|_| !labels().any(Cell::is_nothing) && !labels().is_sorted_by(|a, b| a == b))
    else {
        return false;
    };
    let ignore = option("field", "ignore", name);
    notes.push(format!(
        "the field {name:?} was read as the key; if there is one object, use {ignore}"
    ));
    true
}

/// Infers whether the values of operations begin with a key.
fn keys_in_values(
    functions: &[Function],
    stats: &[FunctionStats],
    notes: &mut Vec<String>,
) -> Keys {
    let count = |roles: &[Role], forms_of: fn(&FunctionStats) -> &Forms, forms: &[Form]| -> usize {
        let stats = functions.iter().zip(stats);
        let stats = stats.filter(|(function, _)| roles.contains(&function.role));
        let counts =
            stats.flat_map(|(_, stats)| forms.iter().map(|form| forms_of(stats)[*form as usize]));
        counts.sum()
    };
    let arguments = |role, forms: &[Form]| count(&[role], |stats| &stats.arguments, forms);
    let updates = [Role::Update, Role::Cas, Role::Increment];
    let updates = |forms: &[Form]| count(&updates, |stats| &stats.arguments, forms);
    let unkeyed = [Form::Nothing, Form::OnlyKey, Form::Other];
    let updates_have_keys = updates(&KEYED) > 0 && updates(&unkeyed) == 0;

    // A query is invoked with either a key or nothing.
    let queries_without_argument = arguments(Role::Query, &[Form::Nothing]);
    if arguments(Role::Query, &[Form::OnlyKey]) > 0
        || (queries_without_argument == 0
            && arguments(Role::Query, &[Form::Pair, Form::Nested]) > 0)
        || (queries_without_argument == 0
            && arguments(Role::Cas, &[Form::Nested, Form::Triple]) > 0)
        || (updates_have_keys && arguments(Role::Query, &[Form::Other]) > 0)
    {
        return Keys::Value;
    }
    if queries_without_argument > 0 {
        let answers = |forms: &[Form]| count(&[Role::Query], |stats| &stats.answers, forms);
        let has_others = answers(&[Form::Triple, Form::Other]) > 0;
        if !updates_have_keys
            || has_others
            || answers(&[Form::OnlyKey, Form::Pair, Form::Nested]) == 0
        {
            return Keys::None;
        }
        // A query's argument would resolve the ambiguity, but it is not recorded if one entry holds
        // both the invocation and the completion.
        let are_single_entries = stats
            .iter()
            .map(|stats| stats.single_entry_count)
            .sum::<usize>()
            == queries_without_argument;
        let (assumption, alternative) = if are_single_entries {
            ("as keys with values; if there is one object", "none")
        } else {
            ("as a whole; if they begin with a key", "value")
        };
        notes.push(format!(
            "values such as [1 2] were read {assumption}, use --keys {alternative}"
        ));
        return if are_single_entries {
            Keys::Value
        } else {
            Keys::None
        };
    }
    if arguments(Role::Cas, &[Form::Pair]) > 0 {
        return Keys::None;
    }
    let locks_with_key = arguments(Role::Lock, &[Form::OnlyKey]);
    if arguments(Role::Lock, &[Form::Other]) > 0
        && locks_with_key + arguments(Role::Lock, &[Form::Nothing]) == 0
    {
        notes.push(
            "the values of locks were read as their names; if there is one lock, use --keys none"
                .to_owned(),
        );
        return Keys::Value;
    }
    match locks_with_key > 0 || updates_have_keys {
        true => Keys::Value,
        false => Keys::None,
    }
}

const ASSUMED_SUMS_NOTE: &str = "the answers of increments were read as the sum; if they repeat the argument or only \
                                 acknowledge it, use --increments-return argument";

/// Infers whether an increment returns the counter's old total, its new total, or neither.
fn returned_sum(
    transcript: &Transcript,
    pairing: &Pairing,
    options: &Options<'_>,
    notes: &mut Vec<String>,
) -> Option<Sum> {
    let (functions, pairs) = (pairing.functions, pairing.pairs(transcript));
    if !functions
        .iter()
        .any(|function| function.role == Role::Increment)
    {
        return None;
    }
    let number = |value: Cell| match transcript.cells.as_seq(value) {
        Some([_, last]) => transcript.cells.as_integer(*last),
        _ => transcript.cells.as_integer(value),
    };
    // The number of increments with a numeric response.
    let mut answer_count = 0;
    // Whether any response differs from its argument, and whether any is less than the amount added.
    let (mut has_distinct_answer, mut has_answer_below_delta) = (false, false);
    // If anything is subtracted, the total may drop below its initial value.
    let has_subtractions = pairs.clone().any(|pair| {
        let function = &functions[pair.function];
        let is_negative = number(pair.invocation.value).is_some_and(i64::is_negative);
        function.role == Role::Increment && is_negative != (function.name == "subtract")
    });
    // Whether the function has a name such as `incr`, which usually returns the total.
    let mut has_incr_like_name = false;
    let (mut least_answer, mut largest_answer, mut largest_read) = (i64::MAX, 0, 0);
    let initial = options.initial.as_int().unwrap_or(0);
    for pair in pairs.filter(|pair| pair.completion.kind == Some(Kind::Ok)) {
        let (answer, function) = (pair.completion.value, &functions[pair.function]);
        let Some(sum) = number(answer) else {
            continue;
        };
        if function.role == Role::Query {
            largest_read = largest_read.max(sum);
        }
        if function.role != Role::Increment || pair.completion.has_single_value {
            continue;
        }
        let argument = number(pair.invocation.value);
        let is_subtraction = function.name == "subtract";
        let delta = argument.unwrap_or(1) * if is_subtraction { -1 } else { 1 };
        let spelling = transcript.cells.interned(pair.invocation.function);
        answer_count += 1;
        has_distinct_answer |=
            argument != Some(sum) || !transcript.field(pair.completion, Field::Answer).is_absent();
        has_answer_below_delta |= delta > 0 && sum < initial.saturating_add(delta);
        has_incr_like_name |= !spelling.eq_ignore_ascii_case(function.name);
        (least_answer, largest_answer) = (least_answer.min(sum), largest_answer.max(sum));
    }
    let sum = match has_answer_below_delta && !has_subtractions {
        true => Sum::Before,
        false => Sum::After,
    };
    let is_sum = match options.increments_return_sums {
        Some(is_sum) => is_sum,
        // A constant response is an acknowledgment, provided that reads show the counter changing.
        None if has_distinct_answer
            && answer_count > 2
            && least_answer == largest_answer
            && largest_read > 1
            && largest_read != largest_answer =>
        {
            notes.push(format!(
                "all increments were answered with {least_answer}, which was read as an acknowledgement; if it is the \
                 sum, use --increments-return sum"
            ));
            false
        }
        None if has_distinct_answer => {
            notes.extend((least_answer == largest_answer).then(|| ASSUMED_SUMS_NOTE.to_owned()));
            true
        }
        // Jepsen's clients echo the argument. If some read returns more than every increment did,
        // the increments' responses must be such echoes.
        None => {
            let is_sum = has_incr_like_name && largest_read <= largest_answer;
            notes.extend((is_sum && answer_count > 1).then(|| ASSUMED_SUMS_NOTE.to_owned()));
            is_sum
        }
    };
    (is_sum && answer_count > 0).then_some(sum)
}
