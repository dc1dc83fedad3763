//! Reproduces the iteration order of Clojure's hash maps and hash sets.
//!
//! Jepsen is written in Clojure, and two of its results depend on this order. If two messages were
//! seen at the same offset of a log, Jepsen assigns the offset to whichever message comes first in
//! this order. Jepsen also uses the order to break ties between keys that have the same consumer
//! lag. Our checker for Kafka-style logs must use the same order to match Jepsen's results.
//!
//! Clojure stores its hash maps and hash sets as prefix trees. Each level of the tree branches on
//! five bits of a value's hash, starting with the lowest bits. Iteration therefore orders values by
//! the lowest five bits, then by the next five, and so on. The hash function is 32-bit Murmur3 with
//! seed 0.

use crate::edn::Value;

/// Clojure stores a map with up to this many entries as an array map, which iterates in insertion
/// order instead of hash order.
pub(super) const ARRAY_MAP_MAX: usize = 8;

/// The number of hash bits on which each level of the prefix tree branches.
const BITS_PER_LEVEL: usize = 5;

/// Returns a sort key that orders values as Clojure's hash maps and hash sets do.
///
/// The order matches Clojure's for 64-bit integers and strings. The Kafka workload uses no other
/// types for messages and keys. Values of any other type get the sort key 0.
pub(super) fn hash_order_key(value: &Value) -> u64 {
    let hash = match value {
        Value::Int(n) => hash_long(n.get() as i64),
        Value::Str(s) => hash_string(s),
        _ => 0,
    };
    // Reverse the order of the five-bit groups, so that the lowest bits of the hash are compared
    // first.
    let mut key = 0;
    for shift in (0..u32::BITS).step_by(BITS_PER_LEVEL) {
        let group = (hash >> shift) & ((1 << BITS_PER_LEVEL) - 1);
        key = (key << BITS_PER_LEVEL) | u64::from(group);
    }
    key
}

/// Returns Clojure's hash of a 64-bit integer (a Java `long`).
fn hash_long(n: i64) -> u32 {
    if n == 0 {
        return 0;
    }
    let hash_of_low_half = mix(0, n as u32);
    finalize(mix(hash_of_low_half, (n >> 32) as u32), 8)
}

/// Applies Murmur3 to the result of Java's `String.hashCode`.
fn hash_string(s: &str) -> u32 {
    let code = s.encode_utf16().fold(0u32, |code, unit| {
        code.wrapping_mul(31).wrapping_add(u32::from(unit))
    });
    if code == 0 {
        return 0;
    }
    finalize(mix(0, code), 4)
}

/// Mixes one block into a Murmur3 hash.
fn mix(hash: u32, block: u32) -> u32 {
    let block = block
        .wrapping_mul(0xcc9e_2d51)
        .rotate_left(15)
        .wrapping_mul(0x1b87_3593);
    (hash ^ block)
        .rotate_left(13)
        .wrapping_mul(5)
        .wrapping_add(0xe654_6b64)
}

/// Applies Murmur3's finalizer for an input of `length` bytes.
fn finalize(hash: u32, length: u32) -> u32 {
    let hash = hash ^ length;
    let hash = (hash ^ hash >> 16).wrapping_mul(0x85eb_ca6b);
    let hash = (hash ^ hash >> 13).wrapping_mul(0xc2b2_ae35);
    hash ^ hash >> 16
}

#[cfg(test)]
mod tests {
    use super::*;

    fn format_in_hash_order(mut values: Vec<Value>) -> String {
        values.sort_by_key(hash_order_key);
        Value::vector(values).to_string()
    }

    #[test]
    fn integer_order_matches_clojure_set() {
        let integers = (0..10).map(Value::from).collect();
        assert_eq!(format_in_hash_order(integers), "[0 7 1 4 6 3 2 9 5 8]");
    }

    #[test]
    fn string_order_matches_recorded_history() {
        // This is the order in which a recorded history lists the map keys "1" to "20".
        let recorded_order = "9 3 4 8 14 20 19 17 15 7 5 18 12 13 6 1 11 2 16 10";
        let keys = (1..=20).map(|n| Value::from(n.to_string())).collect();
        assert_eq!(
            format_in_hash_order(keys).replace(['[', ']', '"'], ""),
            recorded_order
        );
    }
}
