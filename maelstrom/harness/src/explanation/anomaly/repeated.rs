//! Explains an element that appears twice in a list. The checker derives the order of the transactions from such lists, so
//! the cycles that it also finds are only consequences.

use super::Anomaly;
use super::disorder::find_append;
use crate::check::Flaw;
use crate::check::txn::TxnAnalysis;
use crate::explanation::Tone;
use crate::explanation::draft::Draft;
use crate::explanation::phrases::Subject;
use crate::explanation::records::Records;
use crate::history::Kind;
use crate::net::is_reply;

/// The maximum number of messages with the element that are shown. The first few have the retry, if there was one.
const MESSAGES_MAX: usize = 4;

/// Describes the first read that returned an element twice.
pub(super) fn find<'a>(records: &'a Records<'a>) -> Option<Anomaly<'a>> {
    records.results.workload_as::<TxnAnalysis>()?;
    let contradiction = (records.contradictions.iter()).find(|it| it.flaw == Flaw::Duplicated)?;
    let mut completions = records.history.clients().filter(|op| op.kind == Kind::Ok);
    let (read, key, element) = completions.find_map(|operation| {
        records.workload.reads(operation).find_map(|effect| {
            let list = effect.value.as_seq()?;
            let index = (0..list.len()).find(|&index| list[..index].contains(&list[index]))?;
            Some((operation, effect.key, &list[index]))
        })
    })?;
    let append = find_append(records, key, element)?;

    let mut draft = Draft::new(records);
    draft.subject = Subject {
        key: Some(key.clone()),
        member: Some(element.clone()),
    };
    let (name, value) = (key.to_prose(), element.to_prose());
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

    let table = records.table;
    let start = records.request_row(append).unwrap_or_default();
    let end = (records.request_row(read)).and_then(|row| table.rows[row].answer);
    let carriers = (table
        .rows
        .get(start..end.unwrap_or_default())
        .into_iter()
        .flatten())
    .filter(|row| table.is_between_servers(row) && !is_reply(table.body(row)))
    .filter(|row| records.copies(&records.payload(row), [key, element]) > 0);
    for message in carriers.take(MESSAGES_MAX) {
        let (label, quote) = (records.kind(message), draft.quote(message));
        draft.add_message_with_default_text(message, Tone::Plain, label, &quote);
    }
    let reader = records.subject_and_verb(&[read], ["returned", "read"]);
    let claim = format!("{reader} element {value} of key {name} more than once");
    Some(Anomaly {
        detail: (records.is_unique(key, element))
            .then(|| "a client had appended it once".to_owned()),
        ..Anomaly::new(&contradiction.anomaly, claim, draft)
    })
}
