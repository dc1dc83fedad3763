//! The pool of active keys for the transactional and kafka workloads.

use rand::{Rng, RngExt};

use crate::tools::seed::ChaCha8Rng;

/// A fixed number of slots, each of which holds an active key. After a key has been written `max_writes` times, a fresh
/// key takes its slot. Slots are sampled with exponential weights: the last slot has a probability of about ½, the
/// second-to-last about ¼, and so on.
#[derive(Clone, Debug)]
pub struct KeyPool {
    /// The contents of each slot, as `(key, last value written to the key)`. The value is 0 before the first write.
    slots: Vec<(u64, u64)>,
    next_key: u64,
    max_writes: u64,
}

/// A read of a key, or a write to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// A read. The field is the key.
    Read(u64),
    /// A write. The fields are the key and the value. The values written to each key are 1, 2, 3 and so on.
    Write(u64, u64),
}

impl Access {
    /// Returns the key.
    pub fn key(self) -> u64 {
        match self {
            Access::Read(key) | Access::Write(key, _) => key,
        }
    }
}

impl KeyPool {
    /// Creates a pool with the keys `0..key_count`. Each key is written up to `max_writes` times. Both numbers must be
    /// positive.
    pub fn new(key_count: usize, max_writes: u64) -> KeyPool {
        assert!(key_count > 0, "a pool needs a key");
        assert!(max_writes > 0, "every key must be written at least once");
        let slots = (0..key_count as u64).map(|key| (key, 0)).collect();
        KeyPool {
            slots,
            next_key: key_count as u64,
            max_writes,
        }
    }

    /// Samples a key, and then chooses between a read and a write with equal probability. If the choice is a write but
    /// the key has no writes left, a fresh key replaces that key and sampling starts over. Starting over discards a
    /// write but never a read, so reads are slightly more frequent than writes. The first operation on a fresh key is
    /// equally likely to be a read or a write.
    pub fn draw(&mut self, rng: &mut ChaCha8Rng) -> Access {
        loop {
            let slot = self.sample_slot(rng);
            let (key, last_value) = &mut self.slots[slot];
            if rng.random() {
                return Access::Read(*key);
            }
            if *last_value < self.max_writes {
                *last_value += 1;
                return Access::Write(*key, *last_value);
            }
            self.slots[slot] = (self.next_key, 0);
            self.next_key += 1;
        }
    }

    /// Samples a slot. With *n* slots, slot *i* has probability 2^*i* / (2^*n* - 1).
    ///
    /// The method samples the distance from the last slot, using a geometric distribution. If the distance is out of
    /// range, it samples again.
    fn sample_slot(&self, rng: &mut ChaCha8Rng) -> usize {
        let last_slot = self.slots.len() - 1;
        loop {
            let distance = rng.next_u64().trailing_zeros() as usize;
            if let Some(slot) = last_slot.checked_sub(distance) {
                return slot;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::tools::seed::Seed;

    #[test]
    fn slot_probabilities_are_exponential() {
        let mut rng = Seed(0).stream("keys");
        let pool = KeyPool::new(10, 1);
        let mut counts = [0; 10];
        for _ in 0..10_000 {
            counts[pool.sample_slot(&mut rng)] += 1;
        }
        for (slot, &count) in counts.iter().enumerate() {
            let expected = 10_000.0 * 2f64.powi(slot as i32) / 1023.0;
            let deviation = (f64::from(count) - expected).abs();
            assert!(
                deviation < 5.0 * expected.sqrt(),
                "slot {slot} was chosen {count} times"
            );
        }
    }

    #[test]
    fn half_of_fresh_keys_start_with_a_read() {
        let mut rng = Seed(0).stream("keys");
        let mut pool = KeyPool::new(10, 1);
        let mut seen_keys: BTreeSet<u64> = (0..10).collect();
        let mut fresh_count = 0;
        let mut starts_with_read_count = 0;
        for _ in 0..4_000 {
            let access = pool.draw(&mut rng);
            if seen_keys.insert(access.key()) {
                fresh_count += 1;
                starts_with_read_count += u32::from(matches!(access, Access::Read(_)));
            }
        }
        let fraction = f64::from(starts_with_read_count) / f64::from(fresh_count);
        assert!(
            (0.45..0.55).contains(&fraction),
            "{starts_with_read_count} of {fresh_count}"
        );
    }

    #[test]
    fn tiny_and_large_pools_can_be_sampled() {
        let mut rng = Seed(0).stream("keys");
        assert_eq!(KeyPool::new(1, 5).draw(&mut rng).key(), 0);
        assert!(KeyPool::new(1000, 5).draw(&mut rng).key() > 900);
    }
}
