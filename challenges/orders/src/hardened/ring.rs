//! A consistent-hash ring with virtual nodes (Karger et al., "Consistent Hashing and Random Trees",
//! 1997).
//!
//! Each member of the ring owns many points (its virtual nodes) on a circle. A key is hashed onto the same circle, and
//! belongs to the owner of the next point. Adding a member moves some keys to the new member, but never moves a key
//! between existing members.

use glomers::stable_hash;

/// The number of points per member. With 128 points, a member's share of the keys typically deviates from the mean by
/// about 9% (the relative standard deviation is 1/√128). Fewer points increase the deviation, and more points cost
/// memory.
const POINTS: u32 = 128;

/// A ring of members, which are numbered from 0.
#[derive(Clone, Debug)]
pub struct Ring {
    /// Pairs of a point and the member that owns it, sorted by point.
    points: Vec<(u64, u32)>,
}

impl Ring {
    /// Creates a ring of members with these names. A member's points depend only on its name.
    pub fn new<S: AsRef<str>>(names: impl IntoIterator<Item = S>) -> Self {
        let mut points = Vec::new();
        for (member, name) in (0..).zip(names) {
            let name = name.as_ref();
            points.extend((0..POINTS).map(|index| (hash(&format!("{name}#{index}")), member)));
        }
        points.sort_unstable();
        Self { points }
    }

    /// Returns the member that owns a key.
    ///
    /// # Panics
    ///
    /// Panics if the ring has no members.
    pub fn owner(&self, key: &str) -> u32 {
        self.owners(key, 1)[0]
    }

    /// Walks around the ring from a key's position, and returns the first `count` distinct members that it finds.
    /// Returns all members if the ring has fewer than `count`.
    pub(super) fn owners(&self, key: &str, count: usize) -> Vec<u32> {
        let hash = hash(key);
        let start = self.points.partition_point(|(point, _)| *point < hash);
        let (before, after) = self.points.split_at(start);
        let mut owners = Vec::new();
        for (_, member) in after.iter().chain(before) {
            if owners.len() == count {
                break;
            }
            if !owners.contains(member) {
                owners.push(*member);
            }
        }
        owners
    }
}

/// Hashes a key with FNV-1a (`stable_hash`), and then applies the MurmurHash3 finalizer. The finalizer is needed
/// because the FNV-1a hashes of similar names differ only in their low bits. Unlike the standard library's hasher, this
/// function gives the same result in every build.
fn hash(key: &str) -> u64 {
    let mut hash = stable_hash(key.as_bytes());
    for factor in [0xff51_afd7_ed55_8ccd, 0xc4ce_b9fe_1a85_ec53] {
        hash = (hash ^ (hash >> 33)).wrapping_mul(factor);
    }
    hash ^ (hash >> 33)
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY_COUNT: u32 = 20_000;

    fn ring(member_count: u32) -> Ring {
        Ring::new((0..member_count).map(|member| format!("n{member}")))
    }

    #[test]
    fn keys_move_only_to_the_new_member() {
        for member_count in [3, 5, 8] {
            let before = ring(member_count);
            let after = ring(member_count + 1);
            let mut moved_count = 0;
            for key in (0..KEY_COUNT).map(|key| format!("key{key}")) {
                let owner = after.owner(&key);
                if owner != before.owner(&key) {
                    assert_eq!(owner, member_count, "a key moved between old members");
                    moved_count += 1;
                }
            }
            // The new member should take about `1 / (member_count + 1)` of the keys. Allow 50% more.
            assert!(
                f64::from(moved_count) <= 1.5 / f64::from(member_count + 1) * f64::from(KEY_COUNT)
            );
        }
    }

    #[test]
    fn owners_are_distinct() {
        let ring = ring(5);
        for key in (0..100).map(|key| format!("key{key}")) {
            let mut owners = ring.owners(&key, 3);
            owners.sort_unstable();
            owners.dedup();
            assert_eq!(owners.len(), 3);
        }
        assert_eq!(ring.owners("key", 9).len(), 5);
    }

    #[test]
    fn five_members_are_balanced_within_15_percent() {
        let ring = ring(5);
        let mut key_counts = [0_u32; 5];
        for key in 0..KEY_COUNT {
            key_counts[ring.owner(&format!("key{key}")) as usize] += 1;
        }
        let mean = f64::from(KEY_COUNT) / 5.0;
        for key_count in key_counts {
            assert!(
                (f64::from(key_count) / mean - 1.0).abs() <= 0.15,
                "{key_counts:?}"
            );
        }
    }
}
