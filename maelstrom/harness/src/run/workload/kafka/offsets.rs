//! Tracks how far each key's log has been written and read. The offsets come from the `send` and `poll` operations in
//! the history.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use crate::edn::Value;
use crate::history::{Kind, Operation};

/// A placeholder that is lower than every valid offset.
const NO_OFFSET: i64 = -1;

/// The key of a log. The workload generates numeric keys, but a request that the user writes by hand may use any
/// string.
pub(super) type Key = Value;

/// Tracks the offsets that sends and polls have returned.
#[derive(Clone, Debug, Default)]
pub(super) struct OffsetTracker {
    /// For each key, the highest offset that any send or poll has returned.
    pub highest: BTreeMap<Key, i64>,
    /// The keys whose polls lag behind their sends. Each of these keys has an acknowledged message that no poll has
    /// reached yet.
    pub unseen: BTreeMap<Key, KeyProgress>,
}

/// The highest sent offset and the highest polled offset of one key. The tracker forgets both offsets as soon as the
/// polled offset catches up with the sent offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct KeyProgress {
    /// The highest offset that a send returned, or `NO_OFFSET` if there is none.
    pub sent: i64,
    /// The highest offset that a poll returned, or `NO_OFFSET` if there is none.
    pub polled: i64,
}

impl OffsetTracker {
    /// Updates the offsets from a history entry.
    pub(super) fn observe(&mut self, operation: &Operation) {
        for (key, sent) in highest_offsets(operation, "send") {
            self.record_progress(
                key,
                KeyProgress {
                    sent,
                    polled: NO_OFFSET,
                },
            );
        }
        for (key, polled) in highest_offsets(operation, "poll") {
            self.record_progress(
                key,
                KeyProgress {
                    sent: NO_OFFSET,
                    polled,
                },
            );
        }
    }

    /// Records new offsets for a key, and removes the key from `unseen` if its polls have caught up with its sends.
    ///
    /// Removing the key also discards its polled offset. So if a message is polled first and its send is acknowledged
    /// later, the message counts as unseen. Maelstrom behaves the same way.
    fn record_progress(&mut self, key: Key, update: KeyProgress) {
        let highest = self.highest.entry(key.clone()).or_insert(NO_OFFSET);
        *highest = (*highest).max(update.sent).max(update.polled);
        match self.unseen.entry(key) {
            Entry::Occupied(mut entry) => {
                let progress = entry.get_mut();
                progress.sent = progress.sent.max(update.sent);
                progress.polled = progress.polled.max(update.polled);
                if progress.polled >= progress.sent {
                    entry.remove();
                }
            }
            // An update is either a send or a poll, and only a send makes a key unseen.
            Entry::Vacant(entry) if update.sent >= 0 => {
                entry.insert(update);
            }
            Entry::Vacant(_) => {}
        }
    }
}

/// Returns the highest offset of each key in `operation`. The list is empty unless `operation` succeeded and has the
/// name `operation_name`.
pub(super) fn highest_offsets(operation: &Operation, operation_name: &str) -> Vec<(Key, i64)> {
    if operation.kind != Kind::Ok || operation.f != operation_name {
        return Vec::new();
    }
    let micro_ops = operation.value.as_seq().unwrap_or_default().iter();
    let offset = |pair: &Value| pair.as_seq()?.first()?.as_int();
    let mut offsets = Vec::new();
    for micro_op in micro_ops.filter_map(Value::as_seq) {
        // Both `[:send "7" [5 9]]` and `[:poll {"7" [[5 9]]}]` contain message 9 at offset 5 of key 7.
        match micro_op {
            [_, key, pair] => offsets.extend(parse_key(key).zip(offset(pair))),
            [_, Value::Map(logs)] => offsets.extend(logs.iter().filter_map(|(key, log)| {
                let highest = log.as_seq()?.iter().filter_map(offset).max()?;
                Some((parse_key(key)?, highest))
            })),
            _ => {}
        }
    }
    offsets
}

/// Converts a name such as `"7"` to a numeric key. Any other string, including `"07"`, remains a string. Returns `None`
/// if `name` is not a string.
fn parse_key(name: &Value) -> Option<Key> {
    let text = name.as_str()?;
    let is_canonical = text == "0" || !text.starts_with(['0', '+']);
    match text.parse::<u64>() {
        Ok(number) if is_canonical => Some(Value::from(number)),
        _ => Some(name.clone()),
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::history::{History, read_file};

    /// Loads the Kafka histories that were recorded with Maelstrom, along with their paths.
    fn golden_histories() -> Vec<(String, History)> {
        let golden_dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden");
        let runs = std::fs::read_dir(golden_dir).expect("golden histories");
        let paths = runs.map(|run| run.expect("a folder").path());
        let kafka_paths = paths.filter(|path| path.to_string_lossy().contains("/kafka-"));
        kafka_paths
            .map(|path| {
                let history = read_file(&path.join("history.edn.gz")).expect("a history");
                (path.display().to_string(), history)
            })
            .collect()
    }

    fn extra_field<'a>(operation: &'a Operation, name: &str) -> Option<&'a Value> {
        operation
            .extra
            .iter()
            .find(|(key, _)| key == name)
            .map(|(_, value)| value)
    }

    /// Maelstrom has a similar tracker, whose state is visible in the histories. Some `assign` operations list the
    /// unseen keys, and each `assign` at the end of a run lists all keys.
    #[test]
    fn tracked_keys_match_maelstrom_histories() {
        let mut checked_unseen_lists = 0;
        let mut checked_final_assigns = 0;
        for (name, history) in golden_histories() {
            let mut offsets = OffsetTracker::default();
            for operation in history.iter() {
                let invocation_field = |name| {
                    if operation.kind == Kind::Invoke {
                        extra_field(operation, name)
                    } else {
                        None
                    }
                };
                if let Some(unseen) = invocation_field("unseen") {
                    let expected = offsets.unseen.iter().map(|(key, unseen)| {
                        let sent = ("sent", unseen.sent.into());
                        let polled = ("polled", unseen.polled.into());
                        (key.clone(), Value::map([sent, polled]))
                    });
                    let expected = Value::Map(expected.collect());
                    assert_eq!(*unseen, expected, "{name}, {operation:?}");
                    checked_unseen_lists += 1;
                }
                if invocation_field("seek-to-beginning?").is_some() {
                    let expected = offsets.highest.keys().map(Key::to_string);
                    assert_eq!(operation.value, Value::vector(expected), "{name}");
                    checked_final_assigns += 1;
                }
                offsets.observe(operation);
            }
        }
        assert!(checked_unseen_lists > 40 && checked_final_assigns > 40);
    }
}
