//! Extracts each operation's view of a Kafka-style log: the messages that the operation sent or polled, and their
//! offsets.

use std::collections::{BTreeMap, BTreeSet};

use crate::analysis::explanation::phrases::list;
use crate::analysis::explanation::records::Records;
use crate::edn::Value;
use crate::history::Operation;

/// The messages that one operation sent to a key, or polled from that key.
#[derive(Clone)]
pub(in crate::analysis::explanation) struct LogView<'a> {
    pub operation: &'a Operation,
    /// `true` if the operation sent the messages, and `false` if it polled them.
    pub is_send: bool,
    /// The messages, as `(offset, message)` pairs.
    pub messages: Vec<(i64, &'a Value)>,
}

impl<'a> LogView<'a> {
    /// Returns each successful operation's views of `key`, in completion order. An operation has two views if it both
    /// sent and polled messages.
    pub(crate) fn all_for_key(records: &Records<'a>, key: &Value) -> Vec<LogView<'a>> {
        let mut views = Vec::new();
        for operation in records.successes() {
            let mut sent_messages = Vec::new();
            let mut polled_messages = Vec::new();
            for effect in records.workload.effects(operation) {
                let messages = if effect.is_write() {
                    &mut sent_messages
                } else {
                    &mut polled_messages
                };
                if effect.key == key
                    && let Some(offset) = effect.offset
                {
                    messages.push((offset, effect.value));
                }
            }
            for (is_send, messages) in [(true, sent_messages), (false, polled_messages)] {
                if !messages.is_empty() {
                    views.push(LogView {
                        operation,
                        is_send,
                        messages,
                    });
                }
            }
        }
        views
    }

    /// Returns the first message. A view always has at least one.
    pub(crate) fn first_message(&self) -> &'a Value {
        let (_, message) = self.messages[0];
        message
    }

    pub(crate) fn lowest_offset(&self) -> i64 {
        self.offsets().min().unwrap_or(0)
    }

    pub(crate) fn highest_offset(&self) -> i64 {
        self.offsets().max().unwrap_or(0)
    }

    /// Returns the offsets of the messages, in the order in which the operation lists them.
    pub(crate) fn offsets(&self) -> impl Iterator<Item = i64> {
        self.messages.iter().map(|(offset, _)| *offset)
    }

    /// Returns the lowest and highest offsets.
    pub(super) fn offset_range(&self) -> (i64, i64) {
        (self.lowest_offset(), self.highest_offset())
    }

    /// Describes a send in one sentence.
    pub(super) fn describe_send(&self, records: &Records<'_>, key: &str) -> String {
        let message_list = list(self.messages.iter().map(|(_, message)| message.to_prose()));
        let offsets = list(self.messages.iter().map(|(offset, _)| offset.to_string()));
        let action = records.describe_action(
            self.operation,
            &format!("sent {message_list} to key {key}"),
            " on ",
        );
        format!("{action}, at offset {offsets}.")
    }

    /// Returns whether this view is a poll whose lowest offset is below `offset` and whose highest offset is above it.
    pub(super) fn is_poll_spanning(&self, offset: i64) -> bool {
        let (first, last) = self.offset_range();
        !self.is_send && first < offset && offset < last
    }
}

/// Returns the keys of all successful sends.
pub(in crate::analysis::explanation) fn sent_keys<'a>(
    records: &Records<'a>,
) -> BTreeSet<&'a Value> {
    let completions = records.successes();
    completions
        .flat_map(|op| records.workload.writes(op))
        .map(|send| send.key)
        .collect()
}

/// Returns whether the run has at least two keys, and the polls missed the last message of each key.
pub(super) fn are_last_messages_unpolled(records: &Records<'_>) -> bool {
    let mut sent = BTreeMap::new();
    let mut polled = BTreeMap::new();
    for effect in records
        .successes()
        .flat_map(|op| records.workload.effects(op))
    {
        let offsets = if effect.is_write() {
            &mut sent
        } else {
            &mut polled
        };
        let highest = offsets.entry(effect.key).or_insert(None);
        *highest = effect.offset.max(*highest);
    }
    sent.len() > 1
        && sent
            .iter()
            .all(|(key, last)| polled.get(key).unwrap_or(&None) < last)
}
