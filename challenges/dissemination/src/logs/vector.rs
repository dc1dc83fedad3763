//! Origins, and version vectors, which say how much of each origin's log a node holds.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The publisher of a log: one incarnation of a node. An incarnation begins when the node starts, and ends when it
/// crashes.
///
/// A restarted node could continue the numbering of its stored log, but its disk may be new, or an old backup. Two
/// values would then get the same number, and one would never be delivered. The node therefore picks a random
/// `incarnation` number and begins a new log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "(usize, u32)", into = "(usize, u32)")]
pub struct Origin {
    /// The node's index in the cluster's node list.
    pub node: usize,
    /// A number that changes every time the node starts.
    pub incarnation: u32,
}

impl From<(usize, u32)> for Origin {
    fn from((node, incarnation): (usize, u32)) -> Self {
        Self { node, incarnation }
    }
}

impl From<Origin> for (usize, u32) {
    fn from(origin: Origin) -> Self {
        (origin.node, origin.incarnation)
    }
}

/// A version vector. It maps each origin to the highest value number received from that origin.
///
/// A vector is serialized as a list of `[node, incarnation, value number]` triples.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Vector(BTreeMap<Origin, u64>);

impl Vector {
    /// Returns the value number for `origin`, or 0 if the vector has no entry for that origin.
    pub(crate) fn get(&self, origin: Origin) -> u64 {
        self.0.get(&origin).copied().unwrap_or(0)
    }

    /// Raises the entry for `origin` to the given value number. Never lowers an entry.
    pub(crate) fn raise(&mut self, origin: Origin, value_number: u64) {
        if value_number > 0 {
            let entry = self.0.entry(origin).or_default();
            *entry = value_number.max(*entry);
        }
    }

    /// Merges `other` into this vector. For each origin, the higher of the two value numbers wins.
    pub(crate) fn merge(&mut self, other: &Self) {
        for (&origin, &value_number) in &other.0 {
            self.raise(origin, value_number);
        }
    }

    /// Returns all entries, sorted by origin.
    pub(crate) fn entries(&self) -> impl Iterator<Item = (Origin, u64)> {
        self.0
            .iter()
            .map(|(&origin, &value_number)| (origin, value_number))
    }

    /// Returns whether there are no entries.
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Removes the entries for which `keep` returns false.
    pub(crate) fn retain(&mut self, mut keep: impl FnMut(Origin, u64) -> bool) {
        self.0
            .retain(|&origin, value_number| keep(origin, *value_number));
    }
}

impl Serialize for Vector {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let entries = self.0.iter();
        serializer.collect_seq(
            entries.map(|(origin, value_number)| (origin.node, origin.incarnation, value_number)),
        )
    }
}

impl<'de> Deserialize<'de> for Vector {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let entries = Vec::<(usize, u32, u64)>::deserialize(deserializer)?;
        let mut vector = Self::default();
        for (node, incarnation, value_number) in entries {
            vector.raise(Origin { node, incarnation }, value_number);
        }
        Ok(vector)
    }
}
