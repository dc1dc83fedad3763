//! Compares the checkers with brute-force oracles on small random histories. Each oracle is a
//! direct translation of the definition of correctness into code.
//!
//! Each data model, such as `queue`, is tested in two stages. The first stage pairs every
//! consistency model with every checker option, and runs one case for each supported pair. The
//! second stage uses random options. The environment variable `ORACLE_CASES` sets the number of
//! cases in that stage. Every case has its own seed, which is printed on failure.

mod bank;
mod eventual;
mod log;
mod objects;
mod settings;
mod transactions;

use std::collections::BTreeMap;

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use test_support::seeds::{has_default_seeds, seeds};

use crate::check::models::tests::case_count_from_env;
use crate::check::models::{Checker, Keys, MODELS, NamedModel, Options};
use eddy_checkers::check::Verdict;
use eddy_checkers::history::{Kind, Transcript};

/// The process, time interval and outcome of an operation.
#[derive(Clone, Copy, Debug)]
struct Span {
    process: usize,
    start: usize,
    end: usize,
    outcome: Kind,
}

impl Span {
    /// Returns whether this operation completed successfully before `other` began.
    fn precedes(self, other: Span) -> bool {
        self.outcome == Kind::Ok && self.end < other.start
    }

    fn precedes_in_session(self, other: Span) -> bool {
        self.process == other.process && self.precedes(other)
    }
}

/// Generates the spans of up to `max_count` operations, in invocation order. Three processes
/// perform the operations.
fn random_spans(rng: &mut ChaCha8Rng, max_count: usize) -> Vec<Span> {
    let count = rng.random_range(2..=max_count);
    let mut spans: Vec<Span> = Vec::new();
    let mut open_operations: [Option<usize>; 3] = [None; 3];
    for time in 0.. {
        let process = rng.random_range(0..3);
        if let Some(operation) = open_operations[process].take() {
            spans[operation].end = time;
        } else if spans.len() < count {
            open_operations[process] = Some(spans.len());
            let outcome = match rng.random_range(0..12) {
                0 => Kind::Fail,
                1 => Kind::Info,
                _ => Kind::Ok,
            };
            spans.push(Span {
                process,
                start: time,
                end: time,
                outcome,
            });
        } else if open_operations == [None; 3] {
            break;
        }
    }
    spans
}

/// Formats the spans as a history in EDN. Each span becomes two entries, an invocation and a
/// completion. The closure `fields` receives the operation's index and the entry's kind, and
/// returns the text of the entry's `:f` and `:value` fields.
fn to_edn(spans: &[Span], fields: impl Fn(usize, Kind) -> String) -> String {
    let mut lines = BTreeMap::new();
    for (operation, span) in spans.iter().enumerate() {
        for (time, kind) in [(span.start, Kind::Invoke), (span.end, span.outcome)] {
            let process = span.process;
            let name = kind.name();
            let fields = fields(operation, kind);
            lines.insert(
                time,
                format!("{{:process {process} :type :{name} {fields}}}\n"),
            );
        }
    }
    lines.into_values().collect()
}

/// Formats the fields of a history entry for an operation on `key`. Depending on `options.keys`,
/// the key is omitted, paired with the value, or given its own field.
fn format_keyed_fields(options: &Options<'_>, key: usize, f: &str, value: &str) -> String {
    match options.keys {
        Some(Keys::None) => format!(":f :{f} :value {value}"),
        Some(Keys::Value) => format!(":f :{f} :value [{key} {value}]"),
        Some(Keys::Field) | None => format!(":f :{f} :key {key} :value {value}"),
    }
}

/// Tries every permutation of `items` that respects `precedes`, and returns whether `accepts` holds
/// for any of them. The first `fixed_count` items stay in place.
fn exists_order(
    items: &mut [usize],
    fixed_count: usize,
    precedes: &impl Fn(usize, usize) -> bool,
    accepts: &impl Fn(&[usize]) -> bool,
) -> bool {
    if fixed_count == items.len() {
        return accepts(items);
    }
    (fixed_count..items.len()).any(|next| {
        items.swap(fixed_count, next);
        let is_ready = items[fixed_count + 1..]
            .iter()
            .all(|later| !precedes(*later, items[fixed_count]));
        let is_found = is_ready && exists_order(items, fixed_count + 1, precedes, accepts);
        items.swap(fixed_count, next);
        is_found
    })
}

/// Returns whether `accepts` holds for some execution that respects `precedes`. An execution is a
/// sequence of operations. It must include every successful operation, and no failed operation. It
/// may include operations whose outcome is unknown.
fn exists_execution(
    spans: &[Span],
    precedes: impl Fn(usize, usize) -> bool,
    accepts: impl Fn(&[usize]) -> bool,
) -> bool {
    (0..1 << spans.len()).any(|subset: usize| {
        let is_included = |operation: &usize| subset >> operation & 1 == 1;
        let is_possible = spans.iter().enumerate().all(|(operation, span)| {
            span.outcome == Kind::Info || is_included(&operation) == (span.outcome == Kind::Ok)
        });
        let operations = || Vec::from_iter((0..spans.len()).filter(is_included));
        is_possible && exists_order(&mut operations(), 0, &precedes, &accepts)
    })
}

/// Returns whether `order` is consistent with `precedes`.
fn respects(order: &[usize], precedes: impl Fn(usize, usize) -> bool) -> bool {
    (0..order.len()).all(|position| {
        order[..position]
            .iter()
            .all(|earlier| !precedes(order[position], *earlier))
    })
}

/// A history and its expected verdict.
struct Case {
    text: String,
    verdict: Verdict,
    /// Whether `Verdict::Unknown` is also acceptable. For some histories, the checker is documented
    /// to give that verdict.
    may_be_unknown: bool,
}

/// Generates a history for the named data model and the given options, and computes the expected
/// verdict.
type Oracle = fn(&str, &Options<'_>, &mut ChaCha8Rng) -> Case;

fn oracle(model: &str) -> Oracle {
    match model {
        "list-append" | "rw-register" => transactions::case,
        "bank" => bank::case,
        "log" => log::case,
        _ if objects::functions(model).is_some() => objects::case,
        _ => panic!("the model {model} has no oracle"),
    }
}

/// Generates cases for a data model, parses and checks each history, and asserts that the checker's
/// verdict matches the oracle's verdict.
fn compare_with_oracle(model: &NamedModel, default_case_count: u64) {
    let case_count = case_count_from_env(default_case_count) as usize;
    let generate = oracle(model.name);
    let combinations = settings::combinations(model);
    let mut verdict_counts: BTreeMap<Verdict, usize> = BTreeMap::new();
    for seed in seeds((combinations.len() + case_count) as u64) {
        let rng = &mut ChaCha8Rng::seed_from_u64(seed);
        let mut options = match combinations.get(seed as usize) {
            Some(options) => options.clone(),
            None => settings::sample(model, rng),
        };
        options.verdicts_only = rng.random_bool(0.5);
        let case = generate(model.name, &options, rng);
        let transcript = Transcript::read(case.text.as_bytes()).expect(&case.text);
        let analysis = model.check_transcript(&transcript, &options);
        let verdict = analysis.verdict();
        assert!(
            verdict == case.verdict || (verdict == Verdict::Unknown && case.may_be_unknown),
            "seed {seed}: {} {}: {verdict:?}, but the oracle expects {:?}\n{}{:?}",
            model.name,
            settings::describe(&options),
            case.verdict,
            case.text,
            analysis.explanation(),
        );
        *verdict_counts.entry(verdict).or_default() += 1;
    }
    eprintln!(
        "{}: {} combinations, {verdict_counts:?}",
        model.name,
        combinations.len()
    );
    // The comparison is meaningful only if both verdicts are reasonably common.
    if has_default_seeds() {
        for verdict in [Verdict::Valid, Verdict::Invalid] {
            assert!(
                verdict_counts[&verdict] > case_count / 30,
                "{}: {verdict_counts:?}",
                model.name
            );
        }
    }
}

fn is_transactional(model: &&NamedModel) -> bool {
    matches!(model.checker, Checker::Transactions(..))
}

#[test]
fn transaction_checkers_agree_with_oracle() {
    for model in MODELS.iter().filter(is_transactional) {
        compare_with_oracle(model, 1_500);
    }
}

#[test]
fn non_transaction_checkers_agree_with_oracle() {
    for model in MODELS.iter().filter(|model| !is_transactional(model)) {
        compare_with_oracle(model, 200);
    }
}
