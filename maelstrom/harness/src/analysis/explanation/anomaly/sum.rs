//! Explains why a counter test failed: a final read returned a value other than the sum of the additions.

use super::{Anomaly, Symptom};
use crate::analysis::explanation::Tone;
use crate::analysis::explanation::draft::Draft;
use crate::analysis::explanation::records::{Records, amount};
use crate::history::{Kind, Operation};
use crate::run::check::counter::CounterAnalysis;

/// An explanation lists the run's additions only if there are at most this many.
const MAX_LISTED_ADDS: usize = 4;

/// The maximum number of wrong final reads to describe. The caller then picks the read with the clearest cause.
const MAX_WRONG_READS: usize = 5;

/// Returns an `Anomaly` for each wrong final read, up to `MAX_WRONG_READS` of them.
pub(super) fn find<'a>(records: &'a Records<'a>) -> Vec<Anomaly<'a>> {
    let Some(analysis) = records.results.workload_as::<CounterAnalysis>() else {
        return Vec::new();
    };
    // `analysis.errors` holds the wrong final reads.
    analysis
        .errors
        .iter()
        .take(MAX_WRONG_READS)
        .map(|wrong_read| describe_wrong_read(records, analysis, wrong_read))
        .collect()
}

fn describe_wrong_read<'a>(
    records: &'a Records<'a>,
    analysis: &'a CounterAnalysis,
    wrong_read: &'a Operation,
) -> Anomaly<'a> {
    let mut draft = Draft::new(records);
    let adds: Vec<&Operation> = records
        .history
        .pairs()
        .map(|(operation, _)| operation)
        .filter(|operation| operation.f == "add")
        .collect();
    if adds.len() <= MAX_LISTED_ADDS {
        for add in adds {
            draft.add_operation(add, Tone::Plain);
        }
    }
    let mut detail = None;
    if let Some((read, violated_bound)) = first_impossible_read(records, wrong_read) {
        draft.add_operation(read, Tone::Wrong);
        detail = Some(describe_impossible_read(&mut draft, read, violated_bound));
    }
    // For contrast, find the last correct final read on a different node.
    let correct_read = analysis.final_reads.iter().rev().find(|read| {
        analysis
            .errors
            .iter()
            .all(|error| error.index != read.index)
            && records.node(read) != records.node(wrong_read)
    });
    let correct_event = correct_read.map(|read| draft.add_operation(read, Tone::Established));
    let wrong_event = draft.add_operation(wrong_read, Tone::Wrong);
    if let Some(correct_event) = correct_event {
        draft.set_contradiction(correct_event, wrong_event);
    }
    let acknowledged_sum = analysis.certain;
    let expected_sum_phrase = match analysis.uncertain_count {
        0 => format!("instead of {acknowledged_sum}"),
        1 => format!(
            "although the acknowledged additions sum to {acknowledged_sum} (1 more has an unknown outcome)"
        ),
        count => {
            format!(
                "although the acknowledged additions sum to {acknowledged_sum} ({count} more have an unknown outcome)"
            )
        }
    };
    let subject_phrase = records.subject_and_verb(&[wrong_read], ["returned", "read"]);
    Anomaly {
        detail,
        symptoms: vec![Symptom::WrongSum { read: wrong_read }],
        ..Anomaly::new(
            "wrong-sum",
            format!(
                "{subject_phrase} a final value of {} {expected_sum_phrase}",
                wrong_read.value
            ),
            draft,
        )
    }
}

fn describe_impossible_read(
    draft: &mut Draft<'_>,
    read: &Operation,
    violated_bound: i128,
) -> String {
    let records = draft.records;
    // For example, "n1 already returned", or "client 1 had already read" if the node is unknown.
    let reader_phrase = records.subject_and_verb(&[read], ["already returned", "had already read"]);
    let value = &read.value;
    let time = draft.state_time(read.time);
    format!(
        "{reader_phrase} {value} at {time}, when the additions so far could only reach {violated_bound}"
    )
}

/// Returns the first impossible read that precedes `wrong_read`, and the bound that the read violates. A read is
/// impossible if its value is above the sum of the positive additions invoked so far, or below the sum of the negative
/// ones.
fn first_impossible_read<'a>(
    records: &Records<'a>,
    wrong_read: &Operation,
) -> Option<(&'a Operation, i128)> {
    let mut low = 0;
    let mut high = 0;
    for op in records
        .history
        .clients()
        .take_while(|op| op.index < wrong_read.index)
    {
        let value = amount(op);
        match (&*op.f, op.kind) {
            ("add", Kind::Invoke) => {
                low += value.min(0);
                high += value.max(0);
            }
            ("read", Kind::Ok) if value > high => return Some((op, high)),
            ("read", Kind::Ok) if value < low => return Some((op, low)),
            _ => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use crate::analysis::explanation::tests::explain_run;
    use crate::run::workload::GCounter;

    #[test]
    fn headline_mentions_the_first_impossible_read() {
        let history = "
            0 invoke add 5
            0 ok add 5
            1 invoke read nil
            1 ok read 10
            0 invoke add 1
            0 ok add 1
            1 invoke read nil :final? true
            1 ok read 11 :final? true";
        assert_eq!(
            explain_run(&GCounter, history, &[]).headline(),
            "n1 returned a final value of 11 instead of 6: n1 already returned 10 at 0.030 s, when the additions so far could only reach 5."
        );
    }
}
