//! Compares the set checker with a naive implementation of its rules. The parent module's
//! documentation defines those rules.

use proptest::prelude::*;
use test_support::seeds::property_cases;

use super::*;
use crate::check::tests::history;

const PROCESS_COUNT: usize = 5;
const MAX_STEPS: usize = 80;

/// The time between two entries. It is less than a millisecond, so that latencies are rounded.
const STEP_NANOS: usize = 700_000;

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

    let index = |op: Option<&Operation>| op.map(|op| op.index);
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
        (Some(first_known_op), Some(last_absent)) if last_absent.index > first_known_op.index => {
            (Outcome::Lost, latency(last_present, first_known_op))
        }
        _ => (Outcome::NeverRead, Duration::ZERO),
    })
}

/// Returns the whole milliseconds from `first_known_op` until just after the invocation of `read`.
fn latency(read: Option<&Operation>, first_known_op: &Operation) -> Duration {
    let Some(read) = read else {
        return Duration::ZERO;
    };
    let end = read.time + Duration::from_nanos(1);
    let exact = end.saturating_sub(first_known_op.time);
    Duration::from_millis(exact.as_millis() as u64)
}

/// The next entry of a process. That is an invocation unless the process has a pending operation.
#[derive(Debug)]
struct Step {
    process: usize,
    /// Whether an invocation is an add or a read.
    is_add: bool,
    /// The type of a completion.
    outcome: &'static str,
    /// The result of a successful read.
    read_values: Vec<i64>,
}

fn steps() -> impl Strategy<Value = Step> {
    let outcome = prop::sample::select(&["ok", "ok", "fail", "info"]);
    let read_values = prop::collection::vec(0..10i64, 0..10);
    (0..PROCESS_COUNT, any::<bool>(), outcome, read_values).prop_map(
        |(process, is_add, outcome, read_values)| Step {
            process,
            is_add,
            outcome,
            read_values,
        },
    )
}

/// Generates histories of up to five processes. In each step, a process completes its pending
/// operation or invokes a new one. The processes add the elements 0, 1, 2, and so on. A read
/// returns a random list of elements from 0 to 9. From a randomly chosen step onward, all reads are
/// marked as final reads.
fn histories() -> impl Strategy<Value = History> {
    let steps = prop::collection::vec(steps(), 0..MAX_STEPS);
    (steps, 0..MAX_STEPS).prop_map(|(steps, first_final_step)| {
        let mut pending: [Option<String>; PROCESS_COUNT] = Default::default();
        let mut add_count = 0;
        let mut lines = Vec::new();
        for (index, step) in steps.into_iter().enumerate() {
            let entry = match pending[step.process].take() {
                Some(request) if step.outcome == "ok" => {
                    let result = format!("{:?}", step.read_values);
                    format!("ok {}", request.replace("nil", &result))
                }
                Some(request) => format!("{} {request}", step.outcome),
                None => {
                    let request = if step.is_add {
                        add_count += 1;
                        format!("add {}", add_count - 1)
                    } else if index >= first_final_step {
                        "read nil :final? true".to_owned()
                    } else {
                        "read nil".to_owned()
                    };
                    format!("invoke {}", pending[step.process].insert(request))
                }
            };
            lines.push(format!(
                "{} {entry} :time {}",
                step.process,
                index * STEP_NANOS
            ));
        }
        history(&lines.join("\n"))
    })
}

proptest! {
    #![proptest_config(property_cases(512))]
    #[test]
    fn outcomes_match_the_definition(history in histories()) {
        let analysis = check(&history, "add");
        let outcomes: Vec<_> = (0..MAX_STEPS as i64)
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
