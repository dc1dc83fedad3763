//! Assigns consecutive IDs to values, so that data about the values can be stored in vectors.

use std::collections::BTreeMap;

use crate::edn::Value;

/// An interner that assigns IDs to values in order of first appearance, starting at 0.
#[derive(Clone, Debug, Default)]
pub(super) struct Interner<'h> {
    /// The interned values. A value's ID is its index in this vector.
    pub(super) values: Vec<&'h Value>,
    /// A fast lookup table for values that are small integers: `small_ints[n]` is the ID of the
    /// value `n`. Nearly all values in a history are small integers, because workloads generate
    /// them by counting up from 0.
    small_ints: Vec<Option<u32>>,
    /// The IDs of all values that are not in `small_ints`.
    other_values: BTreeMap<&'h Value, u32>,
}

impl<'h> Interner<'h> {
    /// Returns the ID of a value. A new value gets the next free ID.
    pub(super) fn intern(&mut self, value: &'h Value) -> usize {
        if let Some(id) = self.get(value) {
            return id;
        }
        let id = self.values.len();
        self.values.push(value);
        // Keep large integers out of `small_ints`, so that its length stays proportional to the
        // number of values.
        let small_int_limit = 4 * self.values.len() + 64;
        if let Some(index) = as_index(value)
            && index < small_int_limit
        {
            if index >= self.small_ints.len() {
                self.small_ints.resize(index + 1, None);
            }
            self.small_ints[index] = Some(id as u32);
        } else {
            self.other_values.insert(value, id as u32);
        }
        id
    }

    /// Returns the ID of a value, or `None` if the value has not been interned.
    pub(super) fn get(&self, value: &Value) -> Option<usize> {
        let small_int_id = as_index(value).and_then(|index| *self.small_ints.get(index)?);
        let id = small_int_id.or_else(|| self.other_values.get(value).copied())?;
        Some(id as usize)
    }
}

fn as_index(value: &Value) -> Option<usize> {
    match value {
        Value::Int(n) => usize::try_from(n.get()).ok(),
        _ => None,
    }
}

/// Returns whether `superset` contains every element of `subset`. Both slices must be sorted and
/// free of duplicates.
pub(super) fn is_superset(superset: &[u32], subset: &[u32]) -> bool {
    let mut superset = superset.iter();
    subset
        .iter()
        .all(|item| superset.find(|other| *other >= item) == Some(item))
}
