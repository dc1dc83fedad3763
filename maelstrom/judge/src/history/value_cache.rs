//! Deduplicates equal values among the operations of a history, to save memory.

use std::hash::BuildHasher;
use std::mem::discriminant;

use foldhash::fast::FixedState;

use crate::edn::Value;

/// The number of slots in the cache. Operations mostly repeat recent values, so a larger cache
/// would find few additional duplicates.
const SLOT_COUNT: usize = 1 << 16;

/// A cache of recent values. When an equal value is added later, it shares the memory of the cached value. Duplicates
/// are common, because a transaction's completion repeats the micro-operations of its invocation, and clients read
/// values that are already in the history.
#[derive(Clone, Debug, Default)]
pub struct ValueCache {
    /// A direct-mapped table: a value's hash selects its slot, and a collision evicts the old
    /// value.
    slots: Vec<Value>,
    /// Whether deduplication is disabled. A short-lived history disables it, because the cache would not save memory
    /// there.
    pub is_disabled: bool,
}

impl PartialEq for ValueCache {
    /// Always returns `true`, so that the cache does not affect the equality of histories.
    fn eq(&self, _: &ValueCache) -> bool {
        true
    }
}

impl ValueCache {
    /// Replaces a value or its nested values with equal ones from the cache. Values that are not found are added to the
    /// cache.
    pub fn deduplicate(&mut self, value: &mut Value) {
        if self.is_disabled || !is_shareable(value) {
            return;
        }
        if self.slots.is_empty() {
            self.slots = vec![Value::Nil; SLOT_COUNT];
        }
        let slot = FixedState::default().hash_one(&*value) as usize % SLOT_COUNT;
        // A list equals a vector but prints differently, so compare the variants too.
        let is_same_variant = discriminant(&self.slots[slot]) == discriminant(value);
        if is_same_variant && self.slots[slot] == *value {
            *value = self.slots[slot].clone();
            return;
        }
        value.for_each_part(&mut |part| self.deduplicate(part));
        self.slots[slot] = value.clone();
    }
}

/// Returns whether clones of a value share memory.
fn is_shareable(value: &Value) -> bool {
    match value {
        Value::Str(_) | Value::Keyword(_) | Value::Symbol(_) => true,
        Value::List(items) | Value::Vector(items) => !items.is_empty(),
        Value::Map(entries) => !entries.is_empty(),
        _ => false,
    }
}
