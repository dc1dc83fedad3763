//! Linearizability and sequential consistency of objects, by trying every order of the operations.

use rand::RngExt;
use rand::seq::IndexedRandom;

use super::{Case, Span, any_execution, compare, respects, spans, to_edn};
use crate::check::models::Options;
use crate::history::Kind;

/// The models with their functions. A function that is listed twice is twice as likely.
const MODELS: [(&str, &[&str]); 9] = [
    ("register", &["write", "read"]),
    ("cas-register", &["write", "read", "cas"]),
    ("set", &["add", "read"]),
    ("counter", &["add", "subtract", "read", "read"]),
    ("queue", &["enqueue", "enqueue", "dequeue", "drain"]),
    ("unordered-queue", &["enqueue", "dequeue"]),
    ("stack", &["push", "pop"]),
    ("mutex", &["acquire", "release"]),
    ("string-kv", &["put", "append", "get"]),
];

/// One atomic step. A drain is several dequeues with the same span.
#[derive(Clone)]
struct Step {
    operation: usize,
    f: &'static str,
    key: usize,
    argument: [i64; 2],
    /// What it returned, where the empty list is `nil`; `None` if any result fits.
    result: Option<Vec<i64>>,
}

/// Returns every state and result that a step can have. Every state is a list of numbers.
fn apply(model: &str, state: &[i64], step: &Step) -> Vec<(Vec<i64>, Vec<i64>)> {
    let [value, to] = step.argument;
    let becomes = |state: Vec<i64>| vec![(state, Vec::new())];
    let take = |at: usize| ([&state[..at], &state[at + 1..]].concat(), vec![state[at]]);
    match (model, step.f) {
        (_, "read" | "get") => vec![(state.to_vec(), state.to_vec())],
        (_, "write" | "put") => becomes(vec![value]),
        (_, "cas") if state == [value] => becomes(vec![to]),
        (_, "acquire") if state.is_empty() => becomes(vec![1]),
        (_, "release") if !state.is_empty() => becomes(Vec::new()),
        (_, "cas" | "acquire" | "release") => Vec::new(),
        ("counter", "add") => becomes(vec![state[0] + value]),
        ("counter", _) => becomes(vec![state[0] - value]),
        ("set", _) => becomes(
            (1..10)
                .filter(|it| *it == value || state.contains(it))
                .collect(),
        ),
        (_, "enqueue" | "push" | "append") => becomes([state, &[value]].concat()),
        _ if state.is_empty() => becomes(Vec::new()),
        ("queue", _) => vec![take(0)],
        ("stack", _) => vec![take(state.len() - 1)],
        _ => (0..state.len()).map(take).collect(),
    }
}

fn can_run(model: &str, states: &[Vec<i64>; 2], steps: &[&Step]) -> bool {
    let Some((step, rest)) = steps.split_first() else {
        return true;
    };
    apply(model, &states[step.key], step)
        .into_iter()
        .any(|(state, result)| {
            let mut states = states.clone();
            states[step.key] = state;
            step.result.as_ref().is_none_or(|it| *it == result) && can_run(model, &states, rest)
        })
}

/// Returns the value of an entry, without its key.
fn value(model: &str, step: &Step, kind: Kind) -> String {
    let result = step.result.as_ref().filter(|_| kind == Kind::Ok);
    let [value, to] = step.argument;
    match (step.f, result) {
        ("cas", _) => format!("[{value} {to}]"),
        ("put" | "append", _) => format!("\"{value}\""),
        ("write" | "add" | "subtract" | "enqueue" | "push", _) => value.to_string(),
        ("get", Some(digits)) => {
            format!("{:?}", String::from_iter(digits.iter().map(i64::to_string)))
        }
        (f, Some(list)) if f == "drain" || model == "set" => format!("{list:?}"),
        (_, Some(result)) if !result.is_empty() => result[0].to_string(),
        _ => "nil".to_owned(),
    }
}

#[test]
fn objects_are_valid_exactly_if_the_definition_holds() {
    compare(3_000, |rng| {
        let &(model, functions) = MODELS.choose(rng).unwrap();
        let spans = spans(rng, if model == "queue" { 4 } else { 6 });
        let has_initial = ["register", "cas-register", "counter", "string-kv"].contains(&model);
        let initial = (has_initial && rng.random_bool(0.3)).then_some(9);
        let start = Vec::from_iter(initial.or((model == "counter").then_some(0)));
        let (keys, is_unique) = (rng.random_range(1..=2), rng.random_bool(0.6));
        let mut operations: Vec<Step> = (0..spans.len())
            .map(|operation| Step {
                operation,
                f: functions.choose(rng).unwrap(),
                key: rng.random_range(0..keys),
                argument: [if is_unique {
                    operation as i64 + 1
                } else {
                    rng.random_range(1..3)
                }; 2],
                result: None,
            })
            .collect();
        // The operations take effect in an order that real time may not allow, and some effects are lost.
        let mut order = Vec::from_iter(0..spans.len());
        order.sort_by_cached_key(|it| spans[*it].start + rng.random_range(0..20));
        let mut states = [start.clone(), start.clone()];
        for operation in order {
            let step = &mut operations[operation];
            let state = &mut states[step.key];
            if step.f == "cas" {
                step.argument[0] = state.first().copied().unwrap_or(1);
            }
            let (next, result) = match step.f {
                "drain" => (Vec::new(), state.clone()),
                _ => apply(model, state, step)
                    .choose(rng)
                    .cloned()
                    .unwrap_or_default(),
            };
            step.result = (spans[operation].outcome == Kind::Ok).then_some(result);
            if rng.random_bool(0.9) {
                *state = next;
            }
        }
        let text = to_edn(&spans, |operation, kind| {
            let step = &operations[operation];
            format!(
                ":f :{} :key {} :value {}",
                step.f,
                step.key,
                value(model, step, kind)
            )
        });

        let is_register = model.ends_with("register");
        let strict_nil = is_register && rng.random_bool(0.5);
        let mut steps = Vec::new();
        for step in &operations {
            let with = |result| Step {
                result,
                ..step.clone()
            };
            match (step.f, &step.result) {
                ("read", Some(read)) if is_register && !strict_nil && read.is_empty() => {
                    steps.push(with(None))
                }
                ("drain", Some(drained)) => {
                    let results = drained.iter().map(|it| vec![*it]).chain([Vec::new()]);
                    steps.extend(results.map(Some).map(with));
                }
                _ => steps.push(step.clone()),
            }
        }
        let consistency = *[None, Some("linearizable"), Some("sequential")]
            .choose(rng)
            .unwrap();
        let is_sequential = consistency == Some("sequential");
        let times: Vec<Span> = steps.iter().map(|step| spans[step.operation]).collect();
        let precedes = |a: usize, b: usize| {
            (steps[a].operation == steps[b].operation && a < b)
                || (times[a].precedes(times[b])
                    && (!is_sequential || times[a].process == times[b].process))
        };
        let holds = any_execution(&times, |order| {
            let ordered = || Vec::from_iter(order.iter().map(|step| &steps[*step]));
            respects(order, precedes) && can_run(model, &[start.clone(), start.clone()], &ordered())
        });
        let lacks_read = |key| {
            !steps
                .iter()
                .any(|it| it.key == key && it.f == "read" && it.result.is_some())
        };
        Case {
            model,
            options: Options {
                consistency: consistency.map(str::to_owned).into_iter().collect(),
                initial: initial.into(),
                strict_nil,
                verdicts_only: rng.random_bool(0.5),
                ..Options::default()
            },
            text,
            holds,
            may_be_unknown: (is_sequential && !(model == "register" && is_unique))
                || (model == "set" && (0..keys).any(lacks_read))
                || steps
                    .iter()
                    .any(|it| it.f == "drain" && it.result.is_none()),
        }
    });
}
