//! Keeps a copy of the log in the node's journal.
//!
//! The journal has one record per value, whether the node has published or received it. A restarted node thus
//! returns everything that it has returned before, even if it is cut off, and a value outlives the disk of its
//! publisher. Positions and cursors are not stored: after a restart, a node exchanges its whole log with the hub.

use glomers::{Context, Result};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

use crate::log::{Item, Log, Origin};

/// The version in the journal's header. It covers both forms of a [`Record`].
const FORMAT_VERSION: u32 = 1;

/// Returns the stored log.
pub(crate) fn open<T: Item>(cx: &Context, name: &'static str) -> Result<Log<T>> {
    let mut log = Log::new();
    cx.open_journal(name, FORMAT_VERSION, |Record(values)| {
        for value in values {
            log.add(&value, None);
        }
    })?;
    Ok(log)
}

/// Stores a value that has just been added to `log`.
pub(crate) fn store<T: Item>(cx: &Context, value: &T, log: &Log<T>) {
    cx.store(value);
    if cx.is_snapshot_due() {
        cx.store_snapshot(log.values());
    }
}

/// The values in one record. A record is a single value, or a [`LegacyRun`] if it is an array.
struct Record<T>(Vec<T>);

impl<'de, T: Item> Deserialize<'de> for Record<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        // An untagged enum would lose the 128-bit integers of a counter.
        let json = <&RawValue>::deserialize(deserializer)?.get();
        let values = if json.starts_with('[') {
            serde_json::from_str(json).map(LegacyRun::into_values)
        } else {
            serde_json::from_str(json).map(|value| vec![value])
        };
        values.map(Self).map_err(D::Error::custom)
    }
}

/// A record of release 0.3.0, which numbered the values of each origin. The fields are the elements of an array.
#[derive(Deserialize)]
struct LegacyRun<V> {
    node: usize,
    incarnation: u32,
    /// The number before that of the first value.
    after: u64,
    values: Vec<V>,
    #[serde(default)]
    gaps: LegacyGaps,
}

#[derive(Default, Deserialize)]
struct LegacyGaps {
    /// The numbers of the values, if they are not consecutive, and the last number that the run covers.
    numbers: Option<(Vec<u64>, u64)>,
}

impl<V> LegacyRun<V> {
    fn into_values<T: Item<Legacy = V>>(self) -> Vec<T> {
        let origin = Origin {
            node: self.node,
            incarnation: self.incarnation,
        };
        let numbers = match self.gaps.numbers {
            Some((numbers, _)) => numbers,
            None => Vec::from_iter(
                (self.after..u64::MAX)
                    .map(|n| n + 1)
                    .take(self.values.len()),
            ),
        };
        std::iter::zip(self.values, numbers)
            .map(|(value, number)| T::from_legacy(value, origin, number))
            .collect()
    }
}
