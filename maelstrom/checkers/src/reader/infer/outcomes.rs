//! Infers the outcome of each operation in a history file that another tool wrote.
//!
//! Four kinds of fields can reveal an outcome. The *answer field*, such as `result`, holds the
//! response. A *status field* holds a word or a code, such as `ok`. A *flag* is a boolean field,
//! such as `success`. An *error field* holds the error, if any. In addition, the `value` field
//! holds an operation's argument or its result.
//!
//! The *function* of an operation is its name, such as `read`. Functions and field names are
//! interned as `u32` IDs.

use std::collections::{BTreeMap, BTreeSet};

use foldhash::HashMap;

use super::answers::{Payload, ResponseClassifier, error_note, unknown_response_message};
use crate::edn::{Cell, Value, normalize_name};
use crate::history::Kind;
use crate::reader::answer::{AnswerKind, OutcomeSignal, mentioned_outcome};
use crate::reader::apply::outcome::OutcomeSignals;
use crate::reader::field::{Field, is_cas};
use crate::reader::{ExtraField, Transcript};

/// The clues that show which field holds a function's results: `value` or the answer field.
#[derive(Clone, Copy, Debug, Default)]
struct ResultFieldSummary {
    /// Whether `value` appears to hold results, for example because it differs between an
    /// invocation and its completion.
    has_result_in_value: bool,
    /// Whether the answer field appears to hold results, rather than only status words such as
    /// `ok`.
    has_result_in_answer: bool,
    /// The interned name of the answer field.
    name: Option<u32>,
}

/// The values that occur in one status field, and the functions that use the field.
#[derive(Clone, Debug)]
struct StatusField {
    classifier: ResponseClassifier,
    /// The functions whose outcome this field determines. A function is included if it sets the
    /// field at least once, or if it is a compare-and-set. For any other function, the field is
    /// always `nil` and is ignored.
    functions: BTreeSet<u32>,
}

impl StatusField {
    /// Returns the outcome that `value` indicates, or `None` if `function` does not use this field.
    fn signal(&self, function: u32, value: Cell) -> Option<OutcomeSignal> {
        if !self.functions.contains(&function) {
            return None;
        }
        let meaning = self.classifier.meaning(value);
        Some(OutcomeSignal::Status(
            meaning.unwrap_or(AnswerKind::Indeterminate),
        ))
    }
}

impl Transcript {
    /// Finds the functions that return their result in `value`. For those functions, the answer
    /// field is then treated as a status field. If entry `i` is a completion,
    /// `invocation_positions[i]` is the position of the matching invocation.
    pub(in crate::reader) fn infer_statuses_in_answers(&mut self, invocation_positions: &[u32]) {
        let mut summaries: BTreeMap<u32, ResultFieldSummary> = BTreeMap::new();
        let mut is_status_word_cache: HashMap<Cell, bool> = HashMap::default();
        for (entry, invocation) in self.entries.iter().zip(invocation_positions) {
            if !entry.has_returned() {
                continue;
            }
            let invocation = &self.entries[*invocation as usize];
            let field = self
                .field_position(entry, Field::Answer)
                .map(|position| self.extra[position]);
            let answer = field.map_or(Cell::ABSENT, |field| field.value);
            let summary = summaries.entry(entry.function).or_default();
            summary.name = summary.name.or(field.map(|field| field.name));
            // Some files record an operation in a single entry, without a separate invocation.
            let is_single_entry = entry.has_single_value || invocation.kind != Some(Kind::Invoke);
            let may_be_result = if is_single_entry {
                !self.values_are_arguments
            } else {
                !self.cells.are_equal(entry.value, invocation.value)
            };
            summary.has_result_in_value |= may_be_result && !entry.value.is_nil_or_absent();
            if is_single_entry && !summary.has_result_in_answer && !answer.is_nil_or_absent() {
                let field_name = summary.name.unwrap_or_default();
                let is_status_word = *is_status_word_cache
                    .entry(answer)
                    .or_insert_with(|| self.is_status_word(field_name, answer));
                summary.has_result_in_answer = !is_status_word;
            }
        }
        for (function, summary) in summaries {
            if let Some(name) = summary.name
                && summary.has_result_in_value
                && !summary.has_result_in_answer
            {
                let function = self.cells.interned_text(function);
                let name = self.cells.interned_text(name);
                self.dialect.infer_status_in_answer(function, name);
            }
        }
    }

    /// Returns whether `answer`, a value of the field `field_name`, is a word that reports an
    /// outcome.
    fn is_status_word(&self, field_name: u32, answer: Cell) -> bool {
        let field_name = self.cells.interned_text(field_name);
        match self.cells.as_name(answer) {
            Some(word) if word.len() > 1 => {
                self.answer_kind_in(field_name, &word.into()).is_some()
                    || mentioned_outcome(word).is_some()
            }
            _ => false,
        }
    }

    /// Returns the *signal* of each value in a status field, flag or error field. A signal is the
    /// outcome that the value indicates.
    ///
    /// Also records two things for the user: command-line options that would specify the same
    /// signals explicitly, and a hint about the first unrecognized value.
    pub(in crate::reader) fn infer_signals(&mut self) -> OutcomeSignals {
        let statuses = self.collect_status_fields();
        let conditional_function_ids = self.conditional_functions();
        let mut signals = OutcomeSignals::default();
        let mut cli_options = Vec::new();
        // In Jepsen's histories, an `ok` operation may carry an error that is only informational.
        let are_errors_relevant = !self.is_jepsen_format();
        for entry in self.entries.iter().filter(|entry| entry.has_returned()) {
            for field in self.extra_fields(entry) {
                let is_relevant = match field.field {
                    Field::Status
                    | Field::Success
                    | Field::Failure
                    | Field::Indeterminate
                    | Field::Found => true,
                    Field::Condition => conditional_function_ids.contains(&entry.function),
                    Field::Error => are_errors_relevant,
                    _ => false,
                };
                if !is_relevant || signals.contains(entry, field) {
                    continue;
                }
                let name = self.cells.interned_text(field.name);
                let value = self.cells.value(field.value);
                let signal = if field.field == Field::Status {
                    statuses
                        .get(&field.name)
                        .and_then(|status| status.signal(entry.function, field.value))
                } else {
                    cli_options.extend(self.inferred_options_for_field(name, field.field, &value));
                    self.signal_from_field(name, field.field, &value)
                };
                signals.set(entry, field, signal);
            }
        }
        self.report_unrecognized_values(&signals, &statuses);
        for status in statuses.values() {
            cli_options.extend(status.classifier.cli_options(self));
        }
        for cli_option in cli_options {
            self.dialect.add_cli_option(cli_option);
        }
        signals
    }

    /// Records a hint about the first unrecognized word, unless there is a hint already. If all
    /// flags and errors can be read without the user's help, adds a note about the first
    /// unrecognized error.
    fn report_unrecognized_values(
        &mut self,
        signals: &OutcomeSignals,
        statuses: &BTreeMap<u32, StatusField>,
    ) {
        let unknown_word = self.find_unrecognized_value(signals, |entry_signals| {
            OutcomeSignal::first_word_needing_user_input(entry_signals.iter().cloned())
        });
        let unknown_error = self.find_unrecognized_value(signals, |entry_signals| {
            OutcomeSignal::first_unrecognized_error(entry_signals.iter().cloned())
        });
        if unknown_word.is_none()
            && let Some(error) = &unknown_error
        {
            self.notes.push(error_note(error));
        }
        let unknown_word_hint =
            unknown_word.map(|word| unknown_response_message("", &word, "in a flag or an error"));
        let earlier_hint = self.unknown_response_hint.take();
        self.unknown_response_hint = earlier_hint.or(unknown_word_hint).or_else(|| {
            statuses
                .values()
                .find_map(|status| status.classifier.unknown_response_hint(self, false))
        });
    }

    /// Calls `find` with the signals of each completion in turn, and returns the first value that
    /// `find` returns. If all values were recognized, returns `None` without calling `find`.
    fn find_unrecognized_value(
        &self,
        signals: &OutcomeSignals,
        find: impl Fn(&[(OutcomeSignal, Value)]) -> Option<Value>,
    ) -> Option<Value> {
        if !signals.has_unrecognized_values() {
            return None;
        }
        let mut completions = self.entries.iter().filter(|entry| entry.has_returned());
        completions.find_map(|entry| {
            let signal = |field: &ExtraField| {
                Some((signals.get(entry, field)?, self.cells.value(field.value)))
            };
            find(&Vec::from_iter(self.extra_fields(entry).filter_map(signal)))
        })
    }

    /// Returns the status fields, keyed by their interned names.
    fn collect_status_fields(&self) -> BTreeMap<u32, StatusField> {
        let mut statuses = BTreeMap::new();
        let mut nil_statuses = BTreeSet::new();
        for entry in self.entries.iter().filter(|entry| entry.has_returned()) {
            let fields = self.extra_fields(entry);
            for field in fields.filter(|field| field.field == Field::Status) {
                if field.value.is_nil_or_absent() {
                    nil_statuses.insert((field.name, entry.function));
                    continue;
                }
                let status = statuses.entry(field.name).or_insert_with(|| StatusField {
                    classifier: ResponseClassifier::new(
                        self.cells.interned_text(field.name),
                        Payload::StatusOnly,
                    ),
                    functions: BTreeSet::new(),
                });
                status.classifier.record(field.value, self);
                status.functions.insert(entry.function);
            }
        }
        for (name, function) in nil_statuses {
            // A `nil` status is ignored for a function that never sets this field. Compare-and-set
            // is the exception: it can be rejected, so a missing status does not prove that it
            // succeeded.
            let may_be_rejected = is_cas(self.cells.interned_text(function));
            if let Some(status) = statuses.get_mut(&name)
                && (may_be_rejected || status.functions.contains(&function))
            {
                status.functions.insert(function);
                status.classifier.record(Cell::NIL, self);
            }
        }
        statuses
    }

    /// Returns the *conditional* functions. For these functions, a *condition flag* such as
    /// `swapped` says whether the operation succeeded. For other functions, the flag is ignored. A
    /// function is conditional if its name suggests a lock acquisition or a compare-and-set. It is
    /// also conditional if any of its operations sets the flag to `true`.
    fn conditional_functions(&self) -> BTreeSet<u32> {
        if !self.has_any_field(&[Field::Condition]) {
            return BTreeSet::new();
        }
        let mut seen = BTreeSet::new();
        let mut functions = BTreeSet::new();
        for entry in &self.entries {
            let is_new = seen.insert(entry.function);
            let is_conditional_by_name =
                is_new && has_conditional_name(self.cells.interned_text(entry.function));
            if is_conditional_by_name || self.field_value(entry, Field::Condition) == Cell::TRUE {
                functions.insert(entry.function);
            }
        }
        functions
    }
}

/// Returns whether a function's name suggests a lock acquisition or a compare-and-set.
fn has_conditional_name(function: &str) -> bool {
    let name = normalize_name(function);
    let contains_any = |words: &[&str]| words.iter().any(|word| name.contains(word));
    let is_acquisition =
        contains_any(&["acquire", "lock"]) && !contains_any(&["unlock", "release"]);
    is_cas(&name) || is_acquisition
}
