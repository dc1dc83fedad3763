//! Interns values as small integers, so that data about a value can be stored in a vector.

use std::collections::BTreeMap;

use crate::edn::Value;

/// An interner that numbers values in order of first appearance.
#[derive(Clone, Debug, Default)]
pub(super) struct Interner<'h> {
    pub(super) values: Vec<&'h Value>,
    /// A direct lookup table for small integers. Nearly all keys and elements are small integers,
    /// because generators count from 0.
    small: Vec<Option<u32>>,
    other: BTreeMap<&'h Value, u32>,
}

impl<'h> Interner<'h> {
    /// Returns the number of a value, and assigns the next free number if the value is new.
    pub(super) fn of(&mut self, value: &'h Value) -> usize {
        self.get(value).unwrap_or_else(|| {
            let number = self.values.len();
            self.values.push(value);
            match small(value) {
                // Limit the table to a few times the number of values.
                Some(small) if small < 4 * self.values.len() + 64 => {
                    self.small.resize(self.small.len().max(small + 1), None);
                    self.small[small] = Some(number as u32);
                }
                _ => _ = self.other.insert(value, number as u32),
            }
            number
        })
    }

    /// Returns the number of a value, or `None` if it has not been interned.
    pub(super) fn get(&self, value: &Value) -> Option<usize> {
        let small = small(value).and_then(|small| *self.small.get(small)?);
        let number = small.or_else(|| self.other.get(value).copied())?;
        Some(number as usize)
    }
}

fn small(value: &Value) -> Option<usize> {
    match value {
        Value::Int(n) => usize::try_from(n.get()).ok(),
        _ => None,
    }
}

/// Returns whether the sorted set `second` is a subset of the sorted set `first`.
pub(super) fn contains(first: &[u32], second: &[u32]) -> bool {
    let mut first = first.iter();
    second
        .iter()
        .all(|item| first.find(|other| *other >= item) == Some(item))
}
