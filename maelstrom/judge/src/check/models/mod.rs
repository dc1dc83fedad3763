//! Checks a history against a named model. The history may come from any tool. A *model* specifies
//! how a data type behaves. Examples are `register`, `queue` and `list-append`.
//!
//! The verdict depends only on whether the model could have produced the history's responses.
//! Failure rates and latencies do not matter. [`MODELS`] lists the models, and
//! [`NamedModel::check`] checks a history.
//!
//! ```
//! use eddy_judge::check::{Analysis, Verdict, models};
//! use eddy_judge::history::read_bytes;
//!
//! let history = read_bytes(b"{\"type\": \"invoke\", \"process\": 0, \"f\": \"dequeue\", \"value\": null}
//!                            {\"type\": \"ok\", \"process\": 0, \"f\": \"dequeue\", \"value\": 7}".to_vec())?;
//! let queue = models::find("queue").expect("there is a model of queues");
//! assert_eq!(queue.check(&history, &Default::default()).verdict(), Verdict::Invalid);
//! # Ok::<(), anyhow::Error>(())
//! ```

mod ambiguity;
mod bank;
mod canonical;
mod catalog;
mod check_result;
mod collection;
mod consistency;
mod conventions;
mod counter;
mod drain;
mod elements;
mod exact;
mod key_evidence;
mod keyed;
mod logs;
mod nil_reads;
mod object;
mod objects;
mod operations;
mod questions;
mod queue;
mod registers;
mod reorder;
mod responses;
mod schedule;
mod sequential;
mod set;
mod stack;
mod steps;
mod transactions;
mod unchecked;
mod weaker;
mod wrapping;

#[cfg(test)]
mod tests;

use std::cell::OnceCell;
use std::collections::BTreeSet;

use self::check_result::{CheckResult, WithRemarks};
use self::keyed::check_each_object;
use self::objects::{Object, Objects};
use self::operations::Function;
use self::questions::Impact;
use self::reorder::OrderRequirement;
use self::weaker::WeakerModelCheck;
use eddy_checkers::check::{Analysis, OnKey, Verdict};
use eddy_checkers::edn::Value;
use eddy_checkers::history::{History, Kind};
use eddy_checkers::reader::{CliOption, Transcript, format_option};

pub use self::catalog::{MODELS, find};
pub use self::consistency::consistency_names;

/// A model that a history can be checked against.
pub struct NamedModel {
    /// The canonical name.
    pub name: &'static str,
    /// Alternative names, such as those that Knossos, Elle and Maelstrom use.
    pub aliases: &'static [&'static str],
    /// A short description.
    pub summary: &'static str,
    /// The operations that the model defines, with their aliases. The list is empty if the model
    /// describes transactions or logs.
    functions: &'static [Function],
    checker: Checker,
}

type ObjectChecker = fn(&Object<'_>, &Settings) -> Box<dyn Analysis + Send>;

type MultiObjectChecker = fn(&Objects<'_>, &Settings, OrderRequirement) -> CheckResult;

type HistoryChecker = fn(&History, &Options<'_>) -> Box<dyn Analysis>;

/// How a model checks a history.
enum Checker {
    /// Checks a history of objects, such as registers or queues. The `ObjectChecker` checks each
    /// object separately. The optional `MultiObjectChecker` handles consistency models that are
    /// weaker than linearizability. It searches for one total order of all operations, across all
    /// objects. That order need not respect real time.
    Objects(ObjectChecker, Option<MultiObjectChecker>),
    /// Checks all operations together.
    EntireHistory(HistoryChecker),
    /// Checks all transactions together. The string is the name of the micro-operation that writes,
    /// either `w` or `append`.
    Transactions(&'static str, HistoryChecker),
}

/// Where a history records the key of each operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Keys {
    /// In a separate field, such as `key`.
    Field,
    /// In the operation's value, which is then a `[key value]` pair.
    Value,
    /// Nowhere, because the history has only one object.
    None,
}

/// The kind of value that a compare-and-set returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum CasReturns {
    /// The register's previous value. The operation succeeded if that value equals the expected
    /// value.
    Found,
    /// The value that the operation left in the register. If it differs from the requested new
    /// value, the operation failed. If the two are equal, the outcome is unknown, because the
    /// register may already have held that value.
    Left,
    /// A version number or other data that is returned only on success.
    Version,
}

/// The options of a check.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct Options<'a> {
    /// The consistency models that the history must satisfy. The default is strict serializability
    /// for transactions, and linearizability for objects. For sets and counters, `eventual`
    /// requires only that the final reads are correct.
    pub consistency: Vec<String>,
    /// Whether a read of a register or a counter that returns `nil` has an unknown result, as in
    /// some of Jepsen's files. If false, the read found the register empty, or the counter at 0.
    pub nil_is_unknown: bool,
    /// Whether `nil` is known to mean empty. If false, an invalid result has a remark if
    /// `nil_is_unknown` would make the history valid. The verdict is the same either way.
    pub strict_nil: bool,
    /// The initial value of each register or counter. `nil` means an empty register, or a counter at 0.
    pub initial: Value,
    /// For the bank model, the sum of all balances, if it is known.
    pub total: Option<i128>,
    /// For the bank model, whether accounts may be overdrawn.
    pub overdrafts: bool,
    /// Where the history records its keys. If `None`, this is inferred from the history.
    pub keys: Option<Keys>,
    /// Whether an increment returns the counter's value (the sum of all increments). If false, an
    /// increment only echoes its argument. If `None`, this is inferred from the history.
    pub increments_return_sums: Option<bool>,
    /// The kind of value that a compare-and-set returns. This does not apply to a response that is
    /// a success flag or an echo of the argument. If `None`, the kind is inferred from the history.
    pub cas_returns: Option<CasReturns>,
    /// Whether a read may return a number as a string, such as `"1"` for 1. A JSON history allows
    /// this regardless of the option, provided that no client wrote a string or a list.
    pub numbers_as_text: bool,
    /// If true, no option is inferred from the history, and the verdict is unknown whenever a
    /// necessary option is missing.
    pub strict: bool,
    /// Whether the result for a valid key may be just a verdict, without details. This speeds up
    /// the check of a long history.
    pub verdicts_only: bool,
    /// A callback that receives each key's verdict as soon as the verdict is known. Only models
    /// with keys call it.
    pub on_key: Option<OnKey<'a>>,
    /// A callback that runs just before the check starts a long search for a valid order of the
    /// transactions. The check has found no anomaly so far, but the search may still find one.
    pub on_search: Option<&'a dyn Fn()>,
}

/// The options that are shared with the checker threads.
struct Settings {
    /// Whether only the final reads have to be correct.
    is_eventual: bool,
    initial: Value,
    total: Option<i128>,
    overdrafts: bool,
    verdicts_only: bool,
}

impl Settings {
    fn new(options: &Options<'_>) -> Settings {
        Settings {
            is_eventual: false,
            initial: options.initial.clone(),
            total: options.total,
            overdrafts: options.overdrafts,
            verdicts_only: options.verdicts_only,
        }
    }
}

impl NamedModel {
    /// Checks a history against this model.
    ///
    /// The verdict is unknown if the history is not well-formed, or contains an operation that the
    /// model does not define. The explanation then names the first such operation.
    pub fn check(&self, history: &History, options: &Options<'_>) -> Box<dyn Analysis> {
        if let Some(reason) = consistency::unsupported_option_error(self, options) {
            return Box::new(CheckResult::unknown(reason));
        }
        if history.clients().all(|entry| entry.kind != Kind::Invoke) {
            return self.check_transcript(&Transcript::from(history), options);
        }
        match self.checker {
            Checker::EntireHistory(checker) => check_entire_history(history, checker, options),
            Checker::Transactions(write_name, checker) => {
                steps::check(history, write_name, &Transcript::default(), |history| {
                    check_entire_history(history, checker, options)
                })
            }
            Checker::Objects(..) => self.check_transcript(&Transcript::from(history), options),
        }
    }

    /// Checks a transcript against this model, like [`check`](NamedModel::check). A *transcript* is
    /// a parsed history file, in a compact form that takes less memory than a `History`. The
    /// returned analysis has a remark for each assumption that the check made.
    pub fn check_transcript(
        &self,
        transcript: &Transcript,
        options: &Options<'_>,
    ) -> Box<dyn Analysis> {
        if let Some(reason) = consistency::unsupported_option_error(self, options) {
            return Box::new(CheckResult::unknown(reason));
        }
        if options.strict
            && let Some(reason) = self.strict_mode_error(transcript, options)
        {
            return Box::new(CheckResult::unknown(reason));
        }
        let questions = questions::find_questions(self, transcript, options);
        // Each *question* asks about an unrecognized field, for example whether the field is a key.
        // The answer may change the verdict.
        //
        // If the caller times out, it reports the partial result that it got from `on_key`. It may
        // report an invalid history only if the history would remain invalid after a "yes" to any
        // question.
        let mut options = options.clone();
        if questions
            .iter()
            .any(|question| question.impact != Impact::Remark && !question.implies_invalid)
        {
            options.on_key = None;
        }
        let options = &options;

        let analysis = self.check_with_ties(transcript, options);
        ambiguity::withhold_if_ambiguous(analysis, questions, self, transcript, options)
    }

    /// Returns the `eddy check` options that specify how to read a transcript. The options are
    /// quoted for a shell. They describe the conventions of the transcript's file (its *dialect*).
    /// They also include every setting that had to be inferred because `options` lacks it.
    pub fn dialect(&self, transcript: &Transcript, options: &Options<'_>) -> Vec<String> {
        self.cli_options(transcript, options)
            .into_iter()
            .map(|cli_option| cli_option.option)
            .collect()
    }

    /// Returns an error message if any option has to be inferred, which `--strict` forbids.
    fn strict_mode_error(&self, transcript: &Transcript, options: &Options<'_>) -> Option<String> {
        let missing_options: Vec<String> = self
            .cli_options(transcript, options)
            .into_iter()
            .filter(|cli_option| cli_option.is_inferred)
            .map(|cli_option| cli_option.option)
            .collect();
        if missing_options.is_empty() {
            return None;
        }
        Some(format!(
            "--strict allows no inference, and this history needs more options; without --strict they would be: {}",
            missing_options.join(" ")
        ))
    }

    fn cli_options(&self, transcript: &Transcript, options: &Options<'_>) -> Vec<CliOption> {
        let mut cli_options = transcript.dialect.cli_options();
        match self.checker {
            Checker::Objects(..) => {
                let options = Options {
                    strict: true,
                    ..options.clone()
                };
                let objects = Objects::new(transcript, self, &options);
                cli_options.extend(objects.map_or_default(|objects| objects.cli_options));
            }
            Checker::Transactions(write_name, _) => {
                cli_options.extend(steps::cli_options(transcript, write_name));
            }
            Checker::EntireHistory(_) => {}
        }
        let mut seen = BTreeSet::new();
        cli_options.retain(|cli_option| seen.insert(cli_option.option.clone()));
        cli_options
    }

    /// Checks a transcript that may contain ties. In a *tie*, one operation ends at exactly the
    /// time when another begins, so the order of the two was guessed when the file was read.
    ///
    /// A wrong guess could cause an invalid verdict. After an invalid verdict, the check is
    /// therefore repeated with the tied operations treated as concurrent. The invalid verdict
    /// stands if the second check confirms it, and becomes unknown otherwise.
    fn check_with_ties(&self, transcript: &Transcript, options: &Options<'_>) -> Box<dyn Analysis> {
        let line = match transcript.first_ambiguous_tie {
            Some(line) if consistency::needs_real_time(options) => line,
            _ => return self.run_checker(transcript, options),
        };
        // Disable the progress callbacks. A wrong guess about a tie can make a valid key look
        // invalid.
        let options = Options {
            on_key: None,
            on_search: None,
            ..options.clone()
        };
        let analysis = self.run_checker(transcript, &options);
        let is_invalid = |analysis: &dyn Analysis| analysis.verdict() == Verdict::Invalid;
        if !is_invalid(&*analysis)
            || is_invalid(&*self.run_checker(&transcript.with_concurrent_ties(), &options))
        {
            return analysis;
        }
        Box::new(CheckResult::unknown(format!(
            "the verdict depends on the order of operations that different clients ended and began at the same time, \
             as in line {line}: more precise times would decide it"
        )))
    }

    fn run_checker(&self, transcript: &Transcript, options: &Options<'_>) -> Box<dyn Analysis> {
        let mut notes = transcript.notes().to_vec();
        if transcript.lacks_invocations && transcript.operations() > 0 {
            notes.push(unchecked::NO_REAL_TIME_NOTE.to_owned());
        }
        let mut unknown_response_hint = transcript.unknown_response_hint.clone();
        let fatal_problem = transcript
            .fatal_problem
            .clone()
            .or_else(|| unchecked::skipped_client_error(self, transcript));
        let analysis = match (fatal_problem, &self.checker) {
            (Some(fatal_problem), _) => Box::new(CheckResult::unknown(fatal_problem)),
            (None, Checker::EntireHistory(checker)) => {
                check_entire_history(&transcript.to_history_with_responses(), *checker, options)
            }
            (None, Checker::Transactions(write_name, checker)) => {
                let history = transcript.to_history_with_responses();
                steps::check(&history, write_name, transcript, |history| {
                    check_entire_history(history, *checker, options)
                })
            }
            (None, Checker::Objects(checker, search)) => self.check_objects(
                transcript,
                *checker,
                *search,
                options,
                &mut notes,
                &mut unknown_response_hint,
            ),
        };
        // If a response could not be interpreted, its operation was checked as indeterminate. A
        // valid verdict then becomes unknown. An invalid verdict normally stands, because the
        // violation exists whatever the response means. The exception is a check that relies on the
        // final reads: ignoring one of those reads can cause a false violation.
        let needs_final_reads = self.name == "log"
            || options
                .consistency
                .iter()
                .any(|name| consistency::is_eventual(self, name));
        let analysis = match unknown_response_hint {
            Some(unknown_response_hint)
                if analysis.verdict() != Verdict::Invalid || needs_final_reads =>
            {
                Box::new(CheckResult::unknown(unknown_response_hint))
            }
            _ => analysis,
        };
        let analysis = unchecked::withhold_without_real_time(analysis, self, transcript, options);
        if notes.is_empty() {
            analysis
        } else {
            Box::new(WithRemarks::new(notes, analysis))
        }
    }

    fn check_objects(
        &self,
        transcript: &Transcript,
        checker: ObjectChecker,
        search: Option<MultiObjectChecker>,
        options: &Options<'_>,
        notes: &mut Vec<String>,
        unknown_response_hint: &mut Option<String>,
    ) -> Box<dyn Analysis> {
        let objects = match Objects::new(transcript, self, options) {
            Ok(objects) => objects,
            Err(unknown) => return unknown,
        };
        *unknown_response_hint = unknown_response_hint
            .take()
            .or(objects.unknown_response_hint.clone());
        notes.extend_from_slice(&objects.notes);
        if objects.len() == 0 && objects.first_keyless_operation.is_none() {
            return Box::new(empty_history_result());
        }
        let check = |objects: &Objects<'_>, options: &Options<'_>| {
            let Some(search) =
                search.filter(|_| consistency::is_weaker_than_linearizability(options))
            else {
                let settings = Settings::new(options);
                return check_each_object(objects, checker, &settings, options.on_key);
            };
            let weaker_check = WeakerModelCheck {
                model: self,
                objects,
                checker,
                search,
                options,
                lacks_invocations: transcript.lacks_invocations,
                linearizability_result: OnceCell::new(),
            };
            weaker_check.check()
        };
        let analysis = check(&objects, options);
        if analysis.verdict() == Verdict::Invalid {
            notes.extend(nil_reads::remark(self, objects, options, check));
        }
        analysis
    }
}

/// Returns the result for a history that contains an operation that the model does not define.
fn unknown_operation_result(
    index: usize,
    name: &str,
    model: &str,
    known_names: &[&str],
) -> CheckResult {
    CheckResult::unknown_at(
        index,
        format!(
            "operation {index} is called {name:?}, and the operations of {model} are {}: if it is one of these, map it \
             with an option such as {}",
            known_names.join(", "),
            format_option("operation", known_names[0], name)
        ),
    )
}

fn empty_history_result() -> CheckResult {
    CheckResult::unknown("the history has no operations, so nothing was tested")
}

/// Runs `checker` on the entire history, provided that the history is well-formed and not empty.
fn check_entire_history(
    history: &History,
    checker: HistoryChecker,
    options: &Options<'_>,
) -> Box<dyn Analysis> {
    let mut clients = history.clients().peekable();
    if clients.peek().is_none() {
        return Box::new(empty_history_result());
    }
    // A history without invocations always fails the well-formedness test. Check such a history
    // anyway, but without a real-time order.
    let has_invocations = clients.any(|operation| operation.kind == Kind::Invoke);
    if let Err(not_well_formed) = history.well_formed()
        && has_invocations
    {
        return Box::new(not_well_formed);
    }
    checker(history, options)
}
