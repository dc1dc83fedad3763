//! A node's log: its values in the order of their arrival, with one entry per key.
//!
//! Each entry has a *position*, and positions only grow. A value that replaces another gets a new position at
//! the end, and the old entry is dropped. So "everything after position 17" is exactly what a peer lacks if it has
//! read the log up to there, however often a key has changed since.

use std::collections::BTreeMap;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// A value that is delivered to all nodes. It must not be a JSON array.
///
/// A node keeps a value for as long as it has the highest version of one of its keys. A value always travels
/// whole, so one with several keys, such as a transaction, becomes visible all at once.
pub trait Item: Clone + Serialize + DeserializeOwned + 'static {
    /// What a newer value replaces, such as a register.
    type Key: Ord;
    /// The order of the values with one key. Different values with a common key must have different versions.
    type Version: Ord + Copy;
    /// The form in which release 0.3.0 stored a value.
    type Legacy: DeserializeOwned;

    /// Returns the value's keys.
    fn keys(&self) -> impl Iterator<Item = Self::Key>;

    /// Returns the value's version.
    fn version(&self) -> Self::Version;

    /// Converts a value that release 0.3.0 stored. It was the `number`th that `origin` published.
    fn from_legacy(value: Self::Legacy, origin: Origin, number: u64) -> Self;
}

/// An element of a set is its own key, so nothing replaces it.
impl Item for i64 {
    type Key = i64;
    type Version = ();
    type Legacy = i64;

    fn keys(&self) -> impl Iterator<Item = i64> {
        std::iter::once(*self)
    }

    fn version(&self) {}

    fn from_legacy(value: i64, _: Origin, _: u64) -> i64 {
        value
    }
}

/// The name of one origin's log. Positions are valid only within one run of a node, because its disk may be new,
/// or an old backup.
pub(crate) type LogId = u64;

/// One run of a node, from its start to its crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "(usize, u32)", into = "(usize, u32)")]
pub struct Origin {
    /// The node's index in the list of nodes.
    pub node: usize,
    /// A random number that the node chooses when it starts.
    pub incarnation: u32,
}

impl Origin {
    pub(crate) fn log_id(self) -> LogId {
        (self.node as u64) << 32 | u64::from(self.incarnation)
    }
}

/// An origin is part of many values, so its JSON has no names.
impl From<Origin> for (usize, u32) {
    fn from(origin: Origin) -> Self {
        (origin.node, origin.incarnation)
    }
}

impl From<(usize, u32)> for Origin {
    fn from((node, incarnation): (usize, u32)) -> Self {
        Self { node, incarnation }
    }
}

pub(crate) struct Entry<T> {
    pub(crate) value: T,
    /// A node that has the value, so that it need not be sent there: the publisher or the sender.
    pub(crate) holder: Option<LogId>,
    /// The number of keys for which this is the newest value.
    key_count: usize,
}

pub(crate) struct Log<T: Item> {
    entries: BTreeMap<u64, Entry<T>>,
    /// The position of each key's newest value.
    positions: BTreeMap<T::Key, u64>,
    end: u64,
}

impl<T: Item> Log<T> {
    pub(crate) fn new() -> Self {
        Self {
            entries: BTreeMap::new(),
            positions: BTreeMap::new(),
            end: 0,
        }
    }

    /// Returns the position of the last entry. The first has position 1.
    pub(crate) fn end(&self) -> u64 {
        self.end
    }

    pub(crate) fn values(&self) -> impl DoubleEndedIterator<Item = &T> {
        self.entries.values().map(|entry| &entry.value)
    }

    /// Returns the entries after `position`, each with its own position.
    pub(crate) fn after(&self, position: u64) -> impl Iterator<Item = (u64, &Entry<T>)> {
        self.entries
            .range(position.saturating_add(1)..)
            .map(|(&position, entry)| (position, entry))
    }

    /// Appends a value if it is the newest for any of its keys, and returns whether it is.
    pub(crate) fn add(&mut self, value: &T, holder: Option<LogId>) -> bool {
        let position = self.end + 1;
        let mut key_count = 0;
        for key in value.keys() {
            let newest = self.positions.get(&key).copied();
            if newest.is_none_or(|newest| self.release(newest, value.version())) {
                self.positions.insert(key, position);
                key_count += 1;
            }
        }
        if key_count > 0 {
            let entry = Entry {
                value: value.clone(),
                holder,
                key_count,
            };
            self.entries.insert(position, entry);
            self.end = position;
        }
        key_count > 0
    }

    /// Takes one key from the entry at `position` if that is older than `version`, and returns whether it is.
    /// An entry that loses its last key is dropped.
    fn release(&mut self, position: u64, version: T::Version) -> bool {
        let entry = self.entries.get_mut(&position);
        let Some(entry) = entry.filter(|entry| entry.value.version() < version) else {
            return false;
        };
        entry.key_count -= 1;
        if entry.key_count == 0 {
            self.entries.remove(&position);
        }
        true
    }

    /// Records that `holder` has a value which was in the log already.
    pub(crate) fn set_holder(&mut self, value: &T, holder: LogId) {
        for key in value.keys() {
            let position = self.positions.get(&key);
            if let Some(entry) = position.and_then(|position| self.entries.get_mut(position))
                && entry.value.version() == value.version()
            {
                entry.holder = Some(holder);
            }
        }
    }
}
