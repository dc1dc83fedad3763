//! Explains an element that appears twice in a list. The checker derives the order of the transactions from such lists, so
//! the cycles that it also finds are only consequences.

use std::collections::BTreeSet;

use super::Anomaly;
use super::disorder::find_append;
use crate::analysis::explanation::Tone;
use crate::analysis::explanation::draft::Draft;
use crate::analysis::explanation::phrases::Subject;
use crate::analysis::explanation::records::Records;
use crate::run::check::Flaw;
use crate::run::check::txn::TxnAnalysis;

/// Describes the first read that returned an element twice.
pub(super) fn find<'a>(records: &'a Records<'a>) -> Option<Anomaly<'a>> {
    let is_transactional = records.results.workload_as::<TxnAnalysis>().is_some();
    if !is_transactional {
        return None;
    }
    let contradiction = records
        .contradictions
        .iter()
        .find(|contradiction| contradiction.flaw == Flaw::Duplicated)?;
    let mut completions = records.successes();
    let (read, key, element) = completions.find_map(|operation| {
        records.workload.reads(operation).find_map(|effect| {
            let mut seen = BTreeSet::new();
            let repeated = effect
                .value
                .as_seq()?
                .iter()
                .find(|&element| !seen.insert(element))?;
            Some((operation, effect.key, repeated))
        })
    })?;
    let append = find_append(records, key, element)?;

    let mut draft = Draft::new(records);
    draft.subject = Subject::value_of(key, element);
    let name = key.to_prose();
    let value = element.to_prose();
    let action = format!("appended {value} to key {name}");
    let text = records.describe_action(append, &action, " on ") + ".";
    let label = format!("append {value}");
    let append_event =
        draft.add_labeled_operation(append, append.time, Tone::Established, [label, text]);
    let action = format!("read a list with {value} more than once from key {name}");
    let text = records.describe_action(read, &action, " on ") + ".";
    let label = format!("read {value} twice");
    let read_event = draft.add_labeled_operation(read, read.time, Tone::Wrong, [label, text]);
    draft.set_contradiction(append_event, read_event);

    let reader = records.subject_and_verb(&[read], ["returned", "read"]);
    let claim = format!("{reader} element {value} of key {name} more than once");
    Some(Anomaly {
        detail: records
            .is_unique(key, element)
            .then(|| "a client had appended it once".to_owned()),
        ..Anomaly::new(&contradiction.anomaly, claim, draft)
    })
}
