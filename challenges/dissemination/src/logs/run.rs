//! The values that nodes publish, and the *runs* of consecutive values in which they travel.

use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::Origin;

/// A value that is delivered to all nodes.
pub trait Item: Clone + Serialize + DeserializeOwned + 'static {
    /// The key type. A later value from the same origin supersedes an earlier value with the same key.
    type Key: Ord + Clone;

    /// Returns the value's keys. A value is dropped once all of its keys have appeared in later values from the same
    /// origin. By default a value has no keys, and is kept forever.
    fn keys(&self) -> Vec<Self::Key> {
        Vec::new()
    }
}

/// A segment of one origin's log. It covers the sequence numbers from `after + 1` through `upto`, but omits superseded
/// values.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Run<T> {
    pub(crate) origin: Origin,
    pub(crate) after: u64,
    pub(crate) upto: u64,
    pub(crate) values: Vec<(u64, T)>,
    /// The highest sequence number in the sender's log. It exceeds `upto` if the run was cut to fit into a message.
    pub(crate) log_end: u64,
}

impl<T> Run<T> {
    fn has_gaps(&self) -> bool {
        self.upto - self.after != self.values.len() as u64
    }

    /// Returns the sequence number by which every value that this run omits has been superseded. A log that includes the
    /// run must not end before it.
    pub(crate) fn valid_at(&self) -> u64 {
        if self.has_gaps() {
            self.log_end
        } else {
            self.upto
        }
    }
}

/// The JSON representation of a run: `[node, incarnation, after, values]`. Most runs have one or two values, so the names
/// of fields would be most of their size. Disks [store](crate::durable) runs in this form too.
#[derive(Serialize, Deserialize)]
struct WireRun<T>(
    usize,
    u32,
    u64,
    Vec<T>,
    #[serde(default, skip_serializing_if = "Extent::is_implied")] Extent,
);

/// The fifth element of a run that has gaps, or that was cut to fit into a message.
#[derive(Default, Serialize, Deserialize)]
struct Extent {
    /// The pair (sequence numbers of the values, last sequence number that the run covers). This is `None` if the run
    /// has no gaps, because the numbers then simply count up from `after + 1`.
    #[serde(skip_serializing_if = "Option::is_none")]
    numbers: Option<(Vec<u64>, u64)>,
    /// The end of the sender's log, or `None` if the run reaches it.
    #[serde(skip_serializing_if = "Option::is_none")]
    log_end: Option<u64>,
}

impl Extent {
    fn is_implied(&self) -> bool {
        self.numbers.is_none() && self.log_end.is_none()
    }
}

impl<T: Serialize> Serialize for Run<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let numbers = || self.values.iter().map(|(number, _)| *number).collect();
        let extent = Extent {
            numbers: self.has_gaps().then(|| (numbers(), self.upto)),
            log_end: (self.log_end > self.upto).then_some(self.log_end),
        };
        let values = self.values.iter().map(|(_, value)| value).collect();
        let Origin { node, incarnation } = self.origin;
        WireRun(node, incarnation, self.after, values, extent).serialize(serializer)
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Run<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let WireRun::<T>(node, incarnation, after, values, extent) =
            WireRun::deserialize(deserializer)?;
        let gapless_upto = after
            .checked_add(values.len() as u64)
            .ok_or_else(|| D::Error::custom("the end of a run is out of range"))?;
        let (numbers, upto) = extent
            .numbers
            .unwrap_or_else(|| ((after..gapless_upto).map(|n| n + 1).collect(), gapless_upto));
        let is_ascending = numbers.is_sorted_by(|a, b| a < b);
        let is_in_range = numbers.iter().all(|&n| after < n && n <= upto);
        if !is_ascending || !is_in_range || numbers.len() != values.len() || upto < after {
            return Err(D::Error::custom(
                "the numbers of a run do not fit its values",
            ));
        }
        Ok(Self {
            origin: Origin { node, incarnation },
            after,
            upto,
            values: numbers.into_iter().zip(values).collect(),
            log_end: extent.log_end.unwrap_or(upto).max(upto),
        })
    }
}

impl Item for i64 {
    type Key = ();
}

impl Item for serde_json::Value {
    type Key = ();
}
