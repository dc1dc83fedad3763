//! Deduplicates equal values among the operations of a history, to save memory.

use std::hash::BuildHasher;
use std::mem::discriminant;

use foldhash::fast::FixedState;

use crate::edn::Value;

/// The number of slots in the cache. Most duplicates repeat a recent value, so a larger cache would find few additional
/// duplicates.
const SLOT_COUNT: usize = 1 << 16;

/// A cache of recent values. If a new value is already in the cache, it is replaced by a clone of the cached one. This
/// saves memory, because clones of a `Value` share their heap data. Duplicates are common for two reasons: a
/// transaction's completion repeats the micro-operations of its invocation, and reads return values that are already in
/// the history.
#[derive(Clone, Debug, Default)]
pub(super) struct ValueCache {
    /// A direct-mapped table: a value's hash selects its slot, and a collision evicts the old
    /// value.
    slots: Vec<Value>,
    /// Whether deduplication is disabled. This is set for temporary histories, which are dropped too soon to benefit.
    pub is_disabled: bool,
    /// How many more values, including nested ones, are left as they are before deduplication starts.
    pub values_to_skip: usize,
}

impl PartialEq for ValueCache {
    /// Always returns `true`, so that the cache does not affect the equality of histories.
    fn eq(&self, _: &ValueCache) -> bool {
        true
    }
}

impl ValueCache {
    /// Replaces `value` with an equal value from the cache. If there is none, deduplicates the values nested in
    /// `value`, and then adds `value` to the cache.
    pub(super) fn deduplicate(&mut self, value: &mut Value) {
        if self.is_disabled || !is_shareable(value) {
            return;
        }
        if self.values_to_skip > 0 {
            self.values_to_skip = self.values_to_skip.saturating_sub(count_values(value));
            return;
        }
        if self.slots.is_empty() {
            self.slots = vec![Value::Nil; SLOT_COUNT];
        }
        let slot = FixedState::default().hash_one(&*value) as usize % SLOT_COUNT;
        // An EDN list and an EDN vector with the same elements are equal, but they print differently. Compare the enum
        // variants too, so that a list never replaces a vector or vice versa.
        let is_same_variant = discriminant(&self.slots[slot]) == discriminant(value);
        if is_same_variant && self.slots[slot] == *value {
            *value = self.slots[slot].clone();
            return;
        }
        value.for_each_part(&mut |part| self.deduplicate(part));
        self.slots[slot] = value.clone();
    }
}

/// Counts a value and the values nested in it.
fn count_values(value: &Value) -> usize {
    1 + match value {
        Value::List(items) | Value::Vector(items) => items.iter().map(count_values).sum(),
        Value::Map(entries) => entries.len() + entries.values().map(count_values).sum::<usize>(),
        _ => 0,
    }
}

/// Returns whether a value has heap data that it can share with its clones.
fn is_shareable(value: &Value) -> bool {
    match value {
        Value::Str(_) | Value::Keyword(_) | Value::Symbol(_) => true,
        Value::List(items) | Value::Vector(items) => !items.is_empty(),
        Value::Map(entries) => !entries.is_empty(),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sharing_starts_after_the_skipped_values() {
        let mut cache = ValueCache {
            values_to_skip: 6,
            ..ValueCache::default()
        };
        let mut values = [(); 4].map(|()| Value::vector([1_i64, 2]));
        for value in &mut values {
            cache.deduplicate(value);
        }
        let [a, b, c, d] = values
            .each_ref()
            .map(|value| value.as_seq().unwrap().as_ptr());
        assert_eq!([a == b, b == c, c == d], [false, false, true]);
    }
}
