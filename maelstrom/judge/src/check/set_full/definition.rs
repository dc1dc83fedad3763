//! Compares the set checker with a naive implementation of its definition.

use proptest::prelude::*;

use super::*;
use crate::check::tests::{deterministic, history};

/// Returns the outcome and latency of `element` according to the definition.
fn outcome_of(history: &History, element: i64) -> Option<(Outcome, Duration)> {
    let element = Value::from(element);
    let add = history
        .pairs()
        .find(|(op, _)| op.f == "add" && op.value == element)?
        .0;
    let contains_element =
        |op: &Operation| op.value.as_seq().is_some_and(|all| all.contains(&element));
    let reads: Vec<_> = history
        .pairs()
        .filter_map(|(invocation, completion)| Some((invocation, completion?)))
        .filter(|(op, end)| op.f == "read" && end.kind == Kind::Ok && end.index > add.index)
        .collect();
    let last = |present: bool| {
        let matching = reads
            .iter()
            .filter(|(_, end)| contains_element(end) == present);
        matching.map(|(op, _)| *op).max_by_key(|op| op.index)
    };
    let (present, absent) = (last(true), last(false));
    let acknowledged = history
        .clients()
        .filter(|op| op.kind == Kind::Ok && op.f == "add" && op.value == element);
    let containing_reads = reads
        .iter()
        .map(|(_, end)| *end)
        .filter(|end| contains_element(end));
    let known = acknowledged
        .chain(containing_reads)
        .min_by_key(|op| op.index);

    let index = |op: Option<&Operation>| op.map_or(-1, |op| op.index as i64);
    let latency = |read: Option<&Operation>, known: &Operation| {
        let until = read.map_or(0, |op| op.time.as_nanos() as i64 + 1);
        let nanos = (until - known.time.as_nanos() as i64).max(0);
        Duration::from_millis(nanos as u64 / 1_000_000)
    };
    let finals = || reads.iter().filter(|(op, _)| op.is_final());
    let begin = history
        .clients()
        .find(|op| op.is_final())
        .map(|op| op.index);
    let was_known = known.is_some_and(|known| begin.is_some_and(|begin| known.index < begin));
    if let Some(known) = known
        && was_known
        && finals().any(|(_, end)| !contains_element(end))
    {
        return Some((Outcome::Lost, latency(present, known)));
    }
    Some(match (known, absent) {
        (Some(known), _) if index(present) > index(absent) => {
            (Outcome::Stable, latency(absent, known))
        }
        (Some(known), Some(_)) if index(absent) > known.index as i64 => {
            (Outcome::Lost, latency(present, known))
        }
        _ => (Outcome::NeverRead, Duration::ZERO),
    })
}

/// Generates histories of up to five processes. Each step completes the open operation of a
/// process, or invokes a new one. The added elements are 0, 1, 2, …, and reads return any of the
/// first ten. All reads after a random step are final.
fn histories() -> impl Strategy<Value = History> {
    let step = (
        0..5usize,
        any::<bool>(),
        0..4usize,
        prop::collection::vec(0..10i64, 0..10),
    );
    let steps = prop::collection::vec(step, 0..80);
    (steps, 0..80usize).prop_map(|(steps, final_from)| {
        let mut open: [Option<String>; 5] = Default::default();
        let mut adds = 0..;
        let entries = steps.into_iter().enumerate();
        let entries = entries.map(|(i, (process, is_add, end, read_values))| {
            let open = &mut open[process];
            let entry = match open.take() {
                Some(request) => match ["ok", "ok", "fail", "info"][end] {
                    "ok" => format!("ok {}", request.replace("nil", &format!("{read_values:?}"))),
                    end => format!("{end} {request}"),
                },
                None => {
                    let request = match is_add {
                        true => format!("add {}", adds.next().unwrap_or(0)),
                        false if i >= final_from => "read nil :final? true".to_owned(),
                        false => "read nil".to_owned(),
                    };
                    format!("invoke {}", open.insert(request))
                }
            };
            format!("{process} {entry} :time {}", i * 700_000)
        });
        history(&entries.collect::<Vec<_>>().join("\n"))
    })
}

proptest! {
    #![proptest_config(deterministic())]
    #[test]
    fn outcomes_match_the_definition(history in histories()) {
        let analysis = check(&history, "add");
        let outcomes: Vec<_> = (0..80).map_while(|n| Some((n, outcome_of(&history, n)?))).collect();
        let with_outcome = |outcome| {
            let matching = outcomes.iter().filter(move |(_, (actual, _))| *actual == outcome);
            matching.map(|(n, (_, latency))| (Value::from(*n), *latency))
        };
        let values = |outcome| with_outcome(outcome).map(|(value, _)| value).collect::<Vec<_>>();
        prop_assert_eq!(analysis.attempt_count, outcomes.len());
        prop_assert_eq!(analysis.stable_count, values(Outcome::Stable).len());
        prop_assert_eq!(&analysis.lost, &values(Outcome::Lost));
        prop_assert_eq!(&analysis.never_read, &values(Outcome::NeverRead));

        let sorted = |outcome| {
            let mut latencies: Vec<_> = with_outcome(outcome).map(|(_, latency)| latency).collect();
            latencies.sort();
            latencies
        };
        prop_assert_eq!(&analysis.stable_latencies, &sorted(Outcome::Stable));
        prop_assert_eq!(&analysis.lost_latencies, &sorted(Outcome::Lost));
        let stale: Vec<_> = with_outcome(Outcome::Stable)
            .filter(|(_, latency)| !latency.is_zero())
            .map(|(value, _)| value)
            .collect();
        prop_assert_eq!(&analysis.stale, &stale);
    }
}
