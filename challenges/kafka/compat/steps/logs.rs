//! Kept only for backward compatibility. These are a node's in-memory logs.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use glomers::prelude::*;

/// The name of a log.
pub type Key = Rc<str>;

/// An offset for each key.
pub type Offsets = BTreeMap<Key, u64>;

/// The result of a poll: for each key, a list of `(offset, message)` pairs.
pub type MessagesByKey = BTreeMap<Key, Vec<(u64, Value)>>;

/// Deprecated name of [`MessagesByKey`].
#[deprecated(since = "0.2.0", note = "renamed to `MessagesByKey`")]
pub type Found = MessagesByKey;

/// A node's logs, indexed by key. A message's offset is its position in its log.
#[derive(Default)]
pub struct Logs(RefCell<BTreeMap<Key, Vec<Value>>>);

impl Logs {
    /// Appends a message to a log, and returns its offset.
    pub fn append(&self, key: &Key, msg: Value) -> u64 {
        let mut logs = self.0.borrow_mut();
        let log = logs.entry(key.clone()).or_default();
        log.push(msg);
        log.len() as u64 - 1
    }

    /// Returns the messages of each requested log, starting at the given offset.
    pub fn read(&self, offsets: &Offsets) -> MessagesByKey {
        let logs = self.0.borrow();
        offsets
            .iter()
            .filter_map(|(key, from)| {
                let log = logs.get(key)?;
                Some((key.clone(), messages_from(log, *from)))
            })
            .collect()
    }

    /// Returns the number of messages in a log.
    pub fn length(&self, key: &Key) -> u64 {
        self.0.borrow().get(key).map_or(0, Vec::len) as u64
    }

    /// Returns the messages of a log starting at offset `from`, without their offsets.
    pub(crate) fn tail(&self, key: &Key, from: u64) -> Vec<Value> {
        let logs = self.0.borrow();
        logs.get(key)
            .into_iter()
            .flatten()
            .skip(from as usize)
            .cloned()
            .collect()
    }

    /// Stores consecutive messages that came from another node's log. The first message has offset `from`. Skips
    /// messages that are already stored. Stores nothing if `from` is past the end of the log, because that would leave
    /// a gap.
    pub(crate) fn store_messages(&self, key: &Key, from: u64, msgs: Vec<Value>) {
        let mut logs = self.0.borrow_mut();
        let log = logs.entry(key.clone()).or_default();
        if let Some(duplicate_count) = log.len().checked_sub(from as usize) {
            log.extend(msgs.into_iter().skip(duplicate_count));
        }
    }

    /// Returns all logs.
    pub(crate) fn snapshot(&self) -> BTreeMap<Key, Vec<Value>> {
        self.0.borrow().clone()
    }

    /// Reports this node's logs to the test harness, Eddy, which displays them in its visualizations.
    pub(crate) fn show(&self, cx: &Context) {
        cx.show(|| DisplayState {
            logs: self.snapshot(),
        });
    }
}

/// Returns the `(offset, message)` pairs of a log, starting at offset `from`.
pub(crate) fn messages_from(log: &[Value], from: u64) -> Vec<(u64, Value)> {
    (0..).zip(log.iter().cloned()).skip(from as usize).collect()
}

#[derive(Serialize)]
struct DisplayState {
    logs: BTreeMap<Key, Vec<Value>>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replica_never_has_a_gap() {
        let logs = Logs::default();
        let key = Key::from("a");
        let replicate = |from, msgs: &[i64]| {
            logs.store_messages(&key, from, msgs.iter().map(|msg| (*msg).into()).collect());
            logs.length(&key)
        };
        assert_eq!(replicate(0, &[10, 11]), 2);
        assert_eq!(replicate(3, &[13]), 2);
        assert_eq!(replicate(1, &[11, 12]), 3);
        assert_eq!(replicate(0, &[10]), 3);
        assert_eq!(logs.tail(&key, 1), [11, 12]);
    }
}
