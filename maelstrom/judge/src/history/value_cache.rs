//! Deduplicates equal values among the operations of a history, to save memory.

use std::hash::BuildHasher;
use std::mem::discriminant;

use foldhash::fast::FixedState;

use crate::edn::Value;

/// The number of slots in the cache. Most duplicates repeat a recent value, so a larger cache would find few additional
/// duplicates.
const SLOT_COUNT: usize = 1 << 16;

/// A cache of recent values. A new value that equals a cached value is replaced by a clone of the cached value, so that
/// the two share memory. Duplicates are common for two reasons: a transaction's completion repeats the micro-operations
/// of its invocation, and reads return values that are already in the history.
#[derive(Clone, Debug, Default)]
pub struct ValueCache {
    /// A direct-mapped table: a value's hash selects its slot, and a collision evicts the old
    /// value.
    slots: Vec<Value>,
    /// Whether deduplication is disabled. This is set for temporary histories, which are dropped too soon to benefit.
    pub is_disabled: bool,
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
    pub fn deduplicate(&mut self, value: &mut Value) {
        if self.is_disabled || !is_shareable(value) {
            return;
        }
        if self.slots.is_empty() {
            self.slots = vec![Value::Nil; SLOT_COUNT];
        }
        let slot = FixedState::default().hash_one(&*value) as usize % SLOT_COUNT;
        // An EDN list and an EDN vector with the same elements are equal, but they print differently. One must not
        // replace the other, so compare the enum variants too.
        let is_same_variant = discriminant(&self.slots[slot]) == discriminant(value);
        if is_same_variant && self.slots[slot] == *value {
            *value = self.slots[slot].clone();
            return;
        }
        value.for_each_part(&mut |part| self.deduplicate(part));
        self.slots[slot] = value.clone();
    }
}

/// Returns whether a value has heap memory that its clones share.
fn is_shareable(value: &Value) -> bool {
    match value {
        Value::Str(_) | Value::Keyword(_) | Value::Symbol(_) => true,
        Value::List(items) | Value::Vector(items) => !items.is_empty(),
        Value::Map(entries) => !entries.is_empty(),
        _ => false,
    }
}
