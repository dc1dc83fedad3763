//! Compares the set checker with a naive implementation of its rules. The parent module's
//! documentation defines those rules.

use proptest::prelude::*;
use test_support::seeds::property_cases;

use super::*;
use crate::check::tests::history;

/// Returns the expected outcome and latency of `element`, or `None` if no client tried to add it.
///
/// An element becomes *known* when its add is acknowledged or a read returns it. It is *stable* if
/// all reads from some point on contain it, and *lost* if it is known but the last reads miss it.
///
/// The latency is the time that the element takes to reach its outcome after it becomes known. For
/// a stable element, the latency ends at the last read that missed it. For a lost element, the
/// latency ends at the last read that contained it.
fn expected_outcome(history: &History, element: i64) -> Option<(Outcome, Duration)> {
    let element = Value::from(element);
    let add = history
        .pairs()
        .find(|(op, _)| op.f == "add" && op.value == element)?
        .0;
    let contains_element = |op: &Operation| {
        op.value
            .as_seq()
            .is_some_and(|values| values.contains(&element))
    };
    let reads: Vec<_> = history
        .pairs()
        .filter_map(|(invocation, completion)| Some((invocation, completion?)))
        .filter(|(op, completion)| {
            op.f == "read" && completion.kind == Kind::Ok && completion.index > add.index
        })
        .collect();
    let last_read = |present: bool| {
        let matching = reads
            .iter()
            .filter(|(_, completion)| contains_element(completion) == present);
        matching.map(|(op, _)| *op).max_by_key(|op| op.index)
    };
    let last_present = last_read(true);
    let last_absent = last_read(false);
    let acks = history
        .clients()
        .filter(|op| op.kind == Kind::Ok && op.f == "add" && op.value == element);
    let containing_reads = reads
        .iter()
        .map(|(_, completion)| *completion)
        .filter(|completion| contains_element(completion));
    let first_known_op = acks.chain(containing_reads).min_by_key(|op| op.index);

    let index = |op: Option<&Operation>| op.map_or(-1, |op| op.index as i64);
    let latency = |read: Option<&Operation>, first_known_op: &Operation| {
        let end_nanos = read.map_or(0, |op| op.time.as_nanos() as i64 + 1);
        let nanos = (end_nanos - first_known_op.time.as_nanos() as i64).max(0);
        Duration::from_millis(nanos as u64 / 1_000_000)
    };
    let final_reads = || reads.iter().filter(|(op, _)| op.is_final());
    let final_phase_start = history
        .clients()
        .find(|op| op.is_final())
        .map(|op| op.index);
    let was_known_before_final_phase = first_known_op.is_some_and(|first_known_op| {
        final_phase_start.is_some_and(|final_phase_start| first_known_op.index < final_phase_start)
    });
    if let Some(first_known_op) = first_known_op
        && was_known_before_final_phase
        && final_reads().any(|(_, completion)| !contains_element(completion))
    {
        return Some((Outcome::Lost, latency(last_present, first_known_op)));
    }
    Some(match (first_known_op, last_absent) {
        (Some(first_known_op), _) if index(last_present) > index(last_absent) => {
            (Outcome::Stable, latency(last_absent, first_known_op))
        }
        (Some(first_known_op), Some(_)) if index(last_absent) > first_known_op.index as i64 => {
            (Outcome::Lost, latency(last_present, first_known_op))
        }
        _ => (Outcome::NeverRead, Duration::ZERO),
    })
}

/// Generates histories of up to five processes. In each step, a process completes its pending
/// operation or invokes a new one. The processes add the elements 0, 1, 2, and so on. A read
/// returns a random list of elements from 0 to 9. From a randomly chosen step onward, all reads are
/// marked as final reads.
fn histories() -> impl Strategy<Value = History> {
    // A step is `(process, is_add, outcome_index, read_values)`. An invocation uses `is_add`, and a
    // completion uses the last two fields.
    let step = (
        0..5usize,
        any::<bool>(),
        0..4usize,
        prop::collection::vec(0..10i64, 0..10),
    );
    let steps = prop::collection::vec(step, 0..80);
    (steps, 0..80usize).prop_map(|(steps, first_final_step)| {
        let mut pending: [Option<String>; 5] = Default::default();
        let mut adds = 0..;
        let entries = steps.into_iter().enumerate().map(|(i, step)| {
            let (process, is_add, outcome_index, read_values) = step;
            let pending = &mut pending[process];
            let entry = match pending.take() {
                Some(request) => match ["ok", "ok", "fail", "info"][outcome_index] {
                    "ok" => {
                        format!("ok {}", request.replace("nil", &format!("{read_values:?}")))
                    }
                    outcome => format!("{outcome} {request}"),
                },
                None => {
                    let request = if is_add {
                        format!("add {}", adds.next().unwrap_or(0))
                    } else if i >= first_final_step {
                        "read nil :final? true".to_owned()
                    } else {
                        "read nil".to_owned()
                    };
                    format!("invoke {}", pending.insert(request))
                }
            };
            format!("{process} {entry} :time {}", i * 700_000)
        });
        history(&entries.collect::<Vec<_>>().join("\n"))
    })
}

proptest! {
    #![proptest_config(property_cases(512))]
    #[test]
    fn outcomes_match_the_definition(history in histories()) {
        let analysis = check(&history, "add");
        let outcomes: Vec<_> = (0..80)
            .map_while(|element| Some((element, expected_outcome(&history, element)?)))
            .collect();
        let with_outcome = |outcome| {
            let matching = outcomes.iter().filter(move |(_, (actual, _))| *actual == outcome);
            matching.map(|(element, (_, latency))| (Value::from(*element), *latency))
        };
        let values = |outcome| with_outcome(outcome).map(|(value, _)| value).collect::<Vec<_>>();
        prop_assert_eq!(analysis.attempt_count, outcomes.len());
        prop_assert_eq!(analysis.stable_count, values(Outcome::Stable).len());
        prop_assert_eq!(&analysis.lost, &values(Outcome::Lost));
        prop_assert_eq!(&analysis.never_read, &values(Outcome::NeverRead));

        let sorted_latencies = |outcome| {
            let mut latencies: Vec<_> = with_outcome(outcome).map(|(_, latency)| latency).collect();
            latencies.sort();
            latencies
        };
        prop_assert_eq!(&analysis.stable_latencies, &sorted_latencies(Outcome::Stable));
        prop_assert_eq!(&analysis.lost_latencies, &sorted_latencies(Outcome::Lost));
        let stale: Vec<_> = with_outcome(Outcome::Stable)
            .filter(|(_, latency)| !latency.is_zero())
            .map(|(value, _)| value)
            .collect();
        prop_assert_eq!(&analysis.stale, &stale);
    }
}
