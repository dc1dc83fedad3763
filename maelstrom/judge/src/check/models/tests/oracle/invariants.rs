//! The models that are defined by a condition on reads: eventual sets and counters, and banks.

use rand::RngExt;
use rand::seq::IndexedRandom;

use super::{Case, Span, any_execution, compare, spans, to_edn};
use crate::check::models::Options;
use crate::history::Kind;

fn eventual() -> Options<'static> {
    Options {
        consistency: vec!["eventual".to_owned()],
        ..Options::default()
    }
}

/// Returns the successful reads, and all changes. The operations with odd numbers are reads.
fn reads_and_changes(spans: &[Span]) -> (Vec<usize>, Vec<usize>) {
    let (mut reads, changes): (Vec<usize>, _) = (0..spans.len()).partition(|it| it % 2 == 1);
    reads.retain(|read| spans[*read].outcome == Kind::Ok);
    (reads, changes)
}

#[test]
fn eventual_counter_is_valid_exactly_if_its_final_reads_are_possible_sums() {
    compare(500, |rng| {
        let spans = spans(rng, 4);
        let (reads, adds) = reads_and_changes(&spans);
        let initial = rng.random_range(0..2);
        let values: Vec<i64> = spans.iter().map(|_| rng.random_range(1..3)).collect();
        let is_final = |read: &&usize| adds.iter().all(|add| spans[*add].end < spans[**read].start);
        let is_possible = |read: &usize| {
            any_execution(&spans, |order| {
                let added = order.iter().filter(|it| adds.contains(it));
                initial + added.map(|add| values[*add]).sum::<i64>() == values[*read] + 1
            })
        };
        Case {
            model: "counter",
            options: Options {
                initial: initial.into(),
                ..eventual()
            },
            text: to_edn(&spans, |operation, kind| match (operation % 2, kind) {
                (0, _) => format!(":f :add :value {}", values[operation]),
                (_, Kind::Ok) => format!(":f :read :value {}", values[operation] + 1),
                _ => ":f :read :value nil".to_owned(),
            }),
            holds: reads.iter().filter(is_final).all(is_possible),
            may_be_unknown: reads.iter().find(is_final).is_none(),
        }
    });
}

#[test]
fn eventual_set_is_valid_exactly_if_the_last_read_has_every_known_element() {
    compare(500, |rng| {
        let spans = spans(rng, 7);
        let (reads, adds) = reads_and_changes(&spans);
        let shown: Vec<Vec<usize>> = (0..spans.len())
            .map(|read| {
                let is_shown = |add: &usize| rng.random_bool(if *add < read { 0.8 } else { 0.05 });
                adds.iter().copied().filter(is_shown).collect()
            })
            .collect();
        let was_added = |add: usize, read: usize| {
            spans[add].outcome != Kind::Fail && spans[add].start < spans[read].end
        };
        let is_known_to = |add: usize, read: usize| {
            let proofs = reads
                .iter()
                .filter(|it| shown[**it].contains(&add))
                .chain([&add]);
            proofs
                .into_iter()
                .any(|proof| spans[*proof].precedes(spans[read]))
        };
        let is_complete = |last: &usize| {
            adds.iter()
                .all(|add| shown[*last].contains(add) || !is_known_to(*add, *last))
        };
        Case {
            model: "set",
            options: eventual(),
            text: to_edn(&spans, |operation, kind| match (operation % 2, kind) {
                (0, _) => format!(":f :add :value {operation}"),
                (_, Kind::Ok) => format!(":f :read :value {:?}", shown[operation]),
                _ => ":f :read :value nil".to_owned(),
            }),
            holds: reads
                .iter()
                .all(|read| shown[*read].iter().all(|add| was_added(*add, *read)))
                && reads.last().is_none_or(is_complete),
            may_be_unknown: reads.last().is_none_or(|last| shown[*last].is_empty()),
        }
    });
}

#[test]
fn bank_is_valid_exactly_if_every_read_keeps_the_invariants() {
    compare(500, |rng| {
        let spans = spans(rng, 6);
        let (reads, _) = reads_and_changes(&spans);
        let choices: [&[i64]; 7] = [
            &[5, 5],
            &[4, 6],
            &[0, 10],
            &[7, 3],
            &[-1, 11],
            &[5, 6],
            &[5, 5, 0],
        ];
        let balances: Vec<&[i64]> = spans
            .iter()
            .map(|_| *choices.choose(rng).unwrap())
            .collect();
        let (total, overdrafts) = (rng.random_bool(0.5).then_some(10), rng.random_bool(0.5));
        let sum = |read: usize| i128::from(balances[read].iter().sum::<i64>());
        Case {
            model: "bank",
            options: Options {
                total,
                overdrafts,
                ..Options::default()
            },
            text: to_edn(&spans, |operation, kind| match (operation % 2, kind) {
                (0, _) => ":f :transfer :value {:from 0 :to 1 :amount 1}".to_owned(),
                (_, Kind::Ok) => format!(":f :read :value {:?}", balances[operation]),
                _ => ":f :read :value nil".to_owned(),
            }),
            holds: reads.iter().all(|&read| {
                sum(read) == total.unwrap_or(sum(reads[0]))
                    && balances[read].len() == balances[reads[0]].len()
                    && (overdrafts || balances[read].iter().all(|balance| *balance >= 0))
            }),
            may_be_unknown: reads.is_empty(),
        }
    });
}
