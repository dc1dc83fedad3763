//! Extracts the offsets and messages that sends and polls observed in a log.

use std::collections::BTreeSet;

use crate::edn::Value;
use crate::explanation::phrases::list;
use crate::explanation::records::Records;
use crate::history::{Kind, Operation};

/// The messages of one key that an operation sent or polled, with their offsets.
#[derive(Clone)]
pub(in crate::analysis::explanation) struct View<'a> {
    pub operation: &'a Operation,
    pub is_send: bool,
    pub messages: Vec<(i64, &'a Value)>,
}

impl<'a> View<'a> {
    /// Returns the views of `key` of all acknowledged operations, in order of completion.
    pub fn of_key(records: &Records<'a>, key: &Value) -> Vec<View<'a>> {
        let mut views = Vec::new();
        for operation in records.history.clients().filter(|op| op.kind == Kind::Ok) {
            let (mut sent, mut polled) = (Vec::new(), Vec::new());
            for part in operation.value.as_seq().unwrap_or_default() {
                match part.as_seq() {
                    Some([_, part_key, record]) if part_key == key => sent.extend(entry(record)),
                    Some([_, logs]) => {
                        let log = logs.as_map().and_then(|logs| logs.get(key)?.as_seq());
                        polled.extend(log.into_iter().flatten().filter_map(entry));
                    }
                    _ => {}
                }
            }
            let groups = [(true, sent), (false, polled)].into_iter();
            let groups = groups.filter(|(_, messages)| !messages.is_empty());
            views.extend(groups.map(|(is_send, messages)| View {
                operation,
                is_send,
                messages,
            }));
        }
        views
    }

    /// Returns the offsets of the first and the last message.
    pub fn range(&self) -> (i64, i64) {
        let offsets = || self.messages.iter().map(|(offset, _)| *offset);
        (offsets().min().unwrap_or(0), offsets().max().unwrap_or(0))
    }

    /// Describes a send in one sentence.
    pub fn sent(&self, records: &Records<'_>, key: &str) -> String {
        let sent = list(self.messages.iter().map(|(_, message)| message.words()));
        let offsets = list(self.messages.iter().map(|(offset, _)| offset.to_string()));
        let action =
            records.describe_action(self.operation, &format!("sent {sent} to key {key}"), " on ");
        format!("{action}, at offset {offsets}.")
    }

    /// Returns whether this is a poll and `offset` lies strictly between its first and last offsets.
    pub fn spans(&self, offset: i64) -> bool {
        let (first, last) = self.range();
        !self.is_send && first < offset && offset < last
    }
}

/// Returns the keys to which messages were sent.
pub(in crate::analysis::explanation) fn keys<'a>(records: &Records<'a>) -> BTreeSet<&'a Value> {
    let completions = records.history.clients().filter(|op| op.kind == Kind::Ok);
    let parts = completions.flat_map(|op| op.value.as_seq().unwrap_or_default());
    let keys = parts.filter_map(|part| match part.as_seq()? {
        [_, key, _] => Some(key),
        _ => None,
    });
    keys.collect()
}

/// Returns whether there are several keys and no poll ever returned the last message of any key.
pub(super) fn last_is_never_polled(records: &Records<'_>) -> bool {
    let keys = keys(records);
    let is_unpolled = |key: &&Value| {
        // The highest offset that was polled, and the highest offset that was assigned to a send.
        let mut last = [None; 2];
        for view in View::of_key(records, key) {
            let last = &mut last[usize::from(view.is_send)];
            *last = (*last).max(Some(view.range().1));
        }
        last[0] < last[1]
    };
    keys.len() > 1 && keys.iter().all(is_unpolled)
}

/// Parses an `[offset message]` pair.
fn entry(record: &Value) -> Option<(i64, &Value)> {
    match record.as_seq()? {
        [offset, message] => Some((offset.as_int()?, message)),
        _ => None,
    }
}
