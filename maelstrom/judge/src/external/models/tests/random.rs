//! Compares the specialized checkers with the general linearizability search on small random histories.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use super::super::collection::Collection;
use super::super::operations::Attempt;
use super::super::set;
use super::*;
use crate::check::Verdict;
use crate::check::object::{Answer, Call, Model, judge as search};
use crate::check::tests::{cases, operation};
use crate::edn::Value;
use crate::history::{Kind, Operation, Process};

static TEMPLATE: LazyLock<Operation> = LazyLock::new(|| operation("0 invoke read nil"));

/// Generates a history of fewer than eight operations, each by its own process. `effect` applies an
/// operation to the object and returns its result.
fn generate(
    rng: &mut ChaCha8Rng,
    operation: impl Fn(&mut ChaCha8Rng, usize) -> (&'static str, Value),
    mut effect: impl FnMut(&str, &Value) -> Value,
    wrong: impl Fn(&mut ChaCha8Rng) -> Value,
) -> History {
    let count = rng.random_range(2..8);
    let requested: Vec<_> = (0..count).map(|number| operation(rng, number)).collect();
    let mut moments: Vec<(u32, usize, u8)> = Vec::new();
    for number in 0..count {
        let at = rng.random_range(0..30);
        let taken = at + rng.random_range(0..12);
        moments.extend([
            (at, number, 0),
            (taken, number, 1),
            (taken + rng.random_range(0..12), number, 2),
        ]);
    }
    moments.sort_unstable();
    let broken = rng.random_bool(0.5).then(|| rng.random_range(0..count));
    let mut results = vec![Value::Nil; count];
    let mut history = History::default();
    for (_, number, event) in moments {
        let (f, argument) = &requested[number];
        let is_lost = number % 3 == 2;
        if event == 1 {
            if !is_lost || rng.random_bool(0.5) {
                results[number] = effect(f, argument);
            }
            if broken == Some(number) && argument.is_nil() {
                results[number] = wrong(rng);
            }
            continue;
        }
        let (kind, value) = match event {
            0 => (Kind::Invoke, argument),
            _ if is_lost => (Kind::Info, argument),
            _ => (Kind::Ok, &results[number]),
        };
        history.push(Operation {
            kind,
            f: (*f).into(),
            value: value.clone(),
            process: Process::Client(number as u64),
            ..TEMPLATE.clone()
        });
    }
    history
}

/// Returns the operations of a history that has a single object.
fn attempts(model: &str, history: &History) -> Vec<Attempt> {
    let (transcript, options) = (Transcript::from(history), Options::default());
    let objects = Objects::of(&transcript, find(model).expect(model), &options);
    let objects = objects.unwrap_or_else(|refused| panic!("{refused:?}"));
    objects.get(0).attempts()
}

/// Compares verdicts, and makes sure that both valid and invalid histories occur.
fn compare(verdicts: impl Fn(&mut ChaCha8Rng) -> (Verdict, Verdict, History)) {
    let (histories, mut valid) = (cases(1000), 0);
    for seed in 0..histories {
        let (quick, searched, history) = verdicts(&mut ChaCha8Rng::seed_from_u64(seed));
        assert_eq!(
            quick,
            searched,
            "seed {seed}\n{}",
            history.to_lines(Operation::text_line)
        );
        valid += u64::from(quick == Verdict::Valid);
    }
    assert!(
        (histories / 4..histories * 9 / 10).contains(&valid),
        "{valid} are valid"
    );
}

/// Compares the verdicts for a collection. Given its length, `position` returns the position of the
/// element to remove.
fn collections(name: &str, collection: Collection, position: fn(usize) -> usize) {
    compare(|rng| {
        let mut held: Vec<Value> = Vec::new();
        let operation = |rng: &mut ChaCha8Rng, number: usize| match rng.random_bool(0.5) {
            true => ("enqueue", Value::from(number)),
            false => ("dequeue", Value::Nil),
        };
        let effect = |f: &str, element: &Value| match f {
            "enqueue" => {
                held.push(element.clone());
                element.clone()
            }
            _ if held.is_empty() => Value::Nil,
            _ => held.remove(position(held.len())),
        };
        let wrong = |rng: &mut ChaCha8Rng| match rng.random_range(0..8) {
            7 => Value::Nil,
            element => Value::from(element),
        };
        let history = generate(rng, operation, effect, wrong);
        let attempts = attempts(name, &history);
        let searched = object::check_attempts(&collection, &attempts, "it");
        let quick = find(name)
            .unwrap()
            .check(&history, &Options::default())
            .verdict();
        (quick, searched.verdict, history)
    });
}

#[test]
fn collection_patterns_agree_with_the_general_search() {
    collections("queue", Collection::Queue, |_| 0);
    collections("unordered-queue", Collection::Bag, |length| length / 2);
    collections("stack", Collection::Stack, |length| length - 1);
}

#[test]
fn register_fast_path_agrees_with_the_full_check() {
    compare(|rng| {
        let mut held = Value::Nil;
        let operation = |rng: &mut ChaCha8Rng, _: usize| {
            let [from, to] = [0; 2].map(|_| Value::from(rng.random_range(0..4)));
            match rng.random_range(0..5) {
                0 => ("cas", Value::vector([from, to])),
                1 | 2 => ("write", to),
                _ => ("read", Value::Nil),
            }
        };
        let effect = |f: &str, argument: &Value| {
            if f == "read" {
                return held.clone();
            }
            let to = argument.as_seq().map_or(argument, |parts| &parts[1]);
            held = to.clone();
            argument.clone()
        };
        let history = generate(rng, operation, effect, |rng| rng.random_range(0..4).into());
        let verdict = |verdicts_only| {
            let options = Options {
                verdicts_only,
                ..Options::default()
            };
            let register = find("register").expect("there is a model of registers");
            register.check(&history, &options).verdict()
        };
        (verdict(true), verdict(false), history)
    });
}

/// A grow-only set. An `Ok` operation adds an element, and an `Err` operation reads the whole set.
struct GrowingSet;

impl Model for GrowingSet {
    type State = BTreeSet<Value>;
    type Op = Result<Value, Option<BTreeSet<Value>>>;

    fn initial(&self) -> BTreeSet<Value> {
        BTreeSet::new()
    }

    fn step(&self, state: &BTreeSet<Value>, op: &Self::Op) -> Vec<BTreeSet<Value>> {
        let mut next = state.clone();
        match op {
            Ok(element) => _ = next.insert(element.clone()),
            Err(seen) if seen.as_ref().is_some_and(|seen| seen != state) => return Vec::new(),
            Err(_) => {}
        }
        vec![next]
    }
}

#[test]
fn set_checker_agrees_with_the_general_search() {
    compare(|rng| {
        let mut held: BTreeSet<Value> = BTreeSet::new();
        let operation = |rng: &mut ChaCha8Rng, _: usize| match rng.random_bool(0.5) {
            true => ("add", Value::from(rng.random_range(0..5))),
            false => ("read", Value::Nil),
        };
        let effect = |f: &str, element: &Value| match f {
            "add" => {
                held.insert(element.clone());
                element.clone()
            }
            _ => Value::vector(held.iter().cloned()),
        };
        let wrong = |rng: &mut ChaCha8Rng| {
            let elements = (0..5).filter(|_| rng.random_bool(0.5));
            Value::vector(elements.collect::<Vec<i32>>())
        };
        let history = generate(rng, operation, effect, wrong);
        let attempts = attempts("set", &history);
        let calls: Vec<_> = attempts
            .iter()
            .map(|attempt| Call {
                op: match (attempt.f, attempt.result.as_ref()) {
                    ("add", _) => Ok(attempt.argument.clone()),
                    (_, result) => Err(result
                        .map(|seen| seen.as_seq().unwrap_or_default().iter().cloned().collect())),
                },
                invoked: attempt.invoked,
                returned: attempt.result.is_some().then_some(attempt.returned),
            })
            .collect();
        let searched = match search(&GrowingSet, &calls, &mut |_| true) {
            Answer::Order(_) => Verdict::Valid,
            _ => Verdict::Invalid,
        };
        let quick = set::linearizable(&attempts);
        let is_read = calls
            .iter()
            .any(|call| call.op.is_err() && call.returned.is_some());
        if quick.verdict == Verdict::Valid {
            let mut state = BTreeSet::new();
            for operation in &quick.order {
                let call = calls
                    .iter()
                    .find(|call| call.invoked == *operation)
                    .unwrap();
                state = GrowingSet
                    .step(&state, &call.op)
                    .pop()
                    .expect("the order explains every read");
            }
        }
        // The set checker gives no verdict without a read, so skip the comparison in that case.
        (
            if is_read { quick.verdict } else { searched },
            searched,
            history,
        )
    });
}
