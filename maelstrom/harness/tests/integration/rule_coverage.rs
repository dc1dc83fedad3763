//! Tests the audit itself. A rule whose pattern Eddy no longer prints, or that cannot fail, checks nothing.

use std::panic::{AssertUnwindSafe, catch_unwind};

use serde_json::Value as Json;
use story_audit::{Record, Rule, Sentence, rules, search, statements};

/// Returns the kind of a sentence's source: a story, a warning, or an event that cites an operation or a message.
fn kind(source: &Json) -> Option<Vec<&String>> {
    Some(source.as_object()?.keys().collect())
}

/// Returns whether a rule rejects `words`. It may panic on the record of another workload, which does not count.
fn rejects(rule: Rule, sentence: &Sentence<'_>, words: &[&str]) -> bool {
    catch_unwind(AssertUnwindSafe(|| rule(sentence, words))).is_ok_and(|is_true| !is_true)
}

#[test]
fn every_rule_accepts_a_printed_sentence_and_rejects_a_false_one() {
    let runs = [
        crate::crashes::audited_runs(),
        crate::onset::audited_runs(),
        crate::relays::audited_runs(),
        crate::sentences::audited_runs(),
        crate::stalls::audited_runs(),
        crate::warnings::audited_runs(),
    ];
    let records = Vec::from_iter(runs.iter().flatten().map(Record::of));
    let printed: Vec<_> = records
        .iter()
        .chain(crate::small_values::records())
        .flat_map(statements)
        .collect();
    let mut idle_rules = Vec::new();
    for &(pattern, rule) in rules() {
        let mut accepted = printed
            .iter()
            .filter_map(|statement| Some((&statement.sentence, search(pattern, &statement.text)?)))
            .filter(|(sentence, words)| rule(sentence, words));
        // A sentence becomes false with another name or number, or when it is said about another event or run.
        let has_fired = accepted.any(|(sentence, words)| {
            let mut altered = (0..words.len()).map(|index| {
                let mut words = words.clone();
                words[index] = "98765";
                words
            });
            altered.any(|words| rejects(rule, sentence, &words))
                || printed
                    .iter()
                    .map(|statement| &statement.sentence)
                    .filter(|other| kind(other.source) == kind(sentence.source))
                    .any(|other| rejects(rule, other, &words))
        });
        if !has_fired {
            idle_rules.push(pattern);
        }
    }
    assert!(
        idle_rules.is_empty(),
        "delete these rules, or add a run that prints them: {idle_rules:#?}"
    );
}
