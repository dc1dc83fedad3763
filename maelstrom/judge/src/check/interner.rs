//! Interns values as small integers, so that data about a value can be stored in a vector.

use std::collections::BTreeMap;

use crate::edn::Value;

/// An interner that numbers values in order of first appearance.
#[derive(Clone, Debug, Default)]
pub(super) struct Interner<'h> {
    /// The interned values. A value's number is its index in this vector.
    pub(super) values: Vec<&'h Value>,
    /// The numbers of the values that are small integers, indexed by the integer itself. Nearly all
    /// keys and elements are small integers, because workloads generate them by counting up from 0.
    small_ints: Vec<Option<u32>>,
    /// The numbers of all values that are not in `small_ints`.
    other_values: BTreeMap<&'h Value, u32>,
}

impl<'h> Interner<'h> {
    /// Returns the number of a value, and assigns the next free number if the value is new.
    pub(super) fn intern(&mut self, value: &'h Value) -> usize {
        self.get(value).unwrap_or_else(|| {
            let number = self.values.len();
            self.values.push(value);
            match as_index(value) {
                // Limit the length of `small_ints` to a few times the number of values.
                Some(index) if index < 4 * self.values.len() + 64 => {
                    self.small_ints
                        .resize(self.small_ints.len().max(index + 1), None);
                    self.small_ints[index] = Some(number as u32);
                }
                _ => _ = self.other_values.insert(value, number as u32),
            }
            number
        })
    }

    /// Returns the number of a value, or `None` if it has not been interned.
    pub(super) fn get(&self, value: &Value) -> Option<usize> {
        let from_table = as_index(value).and_then(|index| *self.small_ints.get(index)?);
        let number = from_table.or_else(|| self.other_values.get(value).copied())?;
        Some(number as usize)
    }
}

fn as_index(value: &Value) -> Option<usize> {
    match value {
        Value::Int(n) => usize::try_from(n.get()).ok(),
        _ => None,
    }
}

/// Returns whether `superset` contains every number in `subset`. Both must be sorted sets.
pub(super) fn is_superset(superset: &[u32], subset: &[u32]) -> bool {
    let mut superset = superset.iter();
    subset
        .iter()
        .all(|item| superset.find(|other| *other >= item) == Some(item))
}
