//! Compares the checkers with brute-force oracles, written from the definitions, on small random histories.
//!
//! `ORACLE_CASES` sets the number of histories of each test. Every case has its own seed, which a failure prints.

mod invariants;
mod objects;
mod transactions;

use std::collections::BTreeMap;

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use crate::check::Verdict;
use crate::check::models::{Options, find};
use crate::history::{Kind, Transcript};

/// When an operation ran and how it ended.
#[derive(Clone, Copy, Debug)]
struct Span {
    process: usize,
    start: usize,
    end: usize,
    outcome: Kind,
}

impl Span {
    fn precedes(self, other: Span) -> bool {
        self.outcome == Kind::Ok && self.end < other.start
    }

    fn precedes_in_session(self, other: Span) -> bool {
        self.process == other.process && self.precedes(other)
    }
}

/// Generates the spans of up to `most` operations of three processes, in the order of their invocations.
fn spans(rng: &mut ChaCha8Rng, most: usize) -> Vec<Span> {
    let count = rng.random_range(2..=most);
    let (mut spans, mut open) = (Vec::<Span>::new(), [None::<usize>; 3]);
    for time in 0.. {
        let process = rng.random_range(0..3);
        if let Some(operation) = open[process].take() {
            spans[operation].end = time;
        } else if spans.len() < count {
            open[process] = Some(spans.len());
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
        } else if open == [None; 3] {
            break;
        }
    }
    spans
}

/// Returns a history in EDN. `fields` returns `:f` and `:value` of an operation's invocation or completion.
fn to_edn(spans: &[Span], fields: impl Fn(usize, Kind) -> String) -> String {
    let mut lines = BTreeMap::new();
    for (operation, span) in spans.iter().enumerate() {
        for (time, kind) in [(span.start, Kind::Invoke), (span.end, span.outcome)] {
            let (process, name, fields) = (span.process, kind.name(), fields(operation, kind));
            lines.insert(
                time,
                format!("{{:process {process} :type :{name} {fields}}}\n"),
            );
        }
    }
    lines.into_values().collect()
}

/// Returns whether `accepts` holds for some order of the items. Each item in `items[..placed]` keeps its place.
fn any_order(items: &mut [usize], placed: usize, accepts: &impl Fn(&[usize]) -> bool) -> bool {
    if placed == items.len() {
        return accepts(items);
    }
    (placed..items.len()).any(|next| {
        items.swap(placed, next);
        let is_found = any_order(items, placed + 1, accepts);
        items.swap(placed, next);
        is_found
    })
}

/// Returns whether `accepts` holds for some order of the successful operations and some of the indeterminate ones.
fn any_execution(spans: &[Span], accepts: impl Fn(&[usize]) -> bool) -> bool {
    (0..1 << spans.len()).any(|subset: usize| {
        let is_in = |operation: &usize| subset >> operation & 1 == 1;
        let is_possible = spans.iter().enumerate().all(|(operation, span)| {
            span.outcome == Kind::Info || is_in(&operation) == (span.outcome == Kind::Ok)
        });
        is_possible
            && any_order(
                &mut Vec::from_iter((0..spans.len()).filter(is_in)),
                0,
                &accepts,
            )
    })
}

/// Returns whether no operation comes after one that it must precede.
fn respects(order: &[usize], precedes: impl Fn(usize, usize) -> bool) -> bool {
    (0..order.len()).all(|at| {
        order[..at]
            .iter()
            .all(|earlier| !precedes(order[at], *earlier))
    })
}

/// A history with the result that the definition gives.
struct Case {
    model: &'static str,
    options: Options<'static>,
    text: String,
    holds: bool,
    /// Whether the manual allows the verdict unknown.
    may_be_unknown: bool,
}

/// Runs generated cases through the reader and the checker.
fn compare(default_cases: u64, generate: impl Fn(&mut ChaCha8Rng) -> Case) {
    let cases = std::env::var("ORACLE_CASES").map_or(default_cases, |it| it.parse().unwrap());
    let mut verdicts: BTreeMap<Verdict, u64> = BTreeMap::new();
    for seed in 0..cases {
        let Case {
            model,
            options,
            text,
            holds,
            may_be_unknown,
        } = generate(&mut ChaCha8Rng::seed_from_u64(seed));
        let transcript = Transcript::read(text.as_bytes()).expect(&text);
        let analysis = find(model).unwrap().check_transcript(&transcript, &options);
        let verdict = analysis.verdict();
        assert!(
            verdict == Verdict::from_valid(holds)
                || (verdict == Verdict::Unknown && may_be_unknown),
            "seed {seed}: {model} {:?}, initial {}, strict nil {}: {verdict:?}, but the oracle says {holds}\n{text}{:?}",
            options.consistency,
            options.initial,
            options.strict_nil,
            analysis.explanation(),
        );
        *verdicts.entry(verdict).or_default() += 1;
    }
    eprintln!("{verdicts:?}");
    for verdict in [Verdict::Valid, Verdict::Invalid] {
        assert!(verdicts[&verdict] > cases / 20, "{verdicts:?}");
    }
}
