//! A seeded random number generator, and a pool that supplies the keys for generated operations.

/// The SplitMix64 pseudorandom number generator (Steele, Lea and Flood 2014).
pub(super) struct Rng(u64);

impl Rng {
    /// Creates a generator.
    pub(super) fn new(seed: u64) -> Rng {
        Rng(seed)
    }

    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ self.0 >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ mixed >> 31
    }

    /// Returns a random number below `bound`. The bias is negligible for the small bounds used here.
    pub(super) fn below(&mut self, bound: u64) -> u64 {
        self.next() % bound
    }

    /// Returns true with probability 1 / `n`.
    pub(super) fn one_in(&mut self, n: u64) -> bool {
        self.below(n) == 0
    }

    /// Returns 0 with probability 1/2, 1 with probability 1/4, and so on. The result is capped at `max`.
    fn sample_geometric(&mut self, max: usize) -> usize {
        (self.next().trailing_zeros() as usize).min(max)
    }
}

/// A fixed number of slots, each of which holds one key. After `max_writes_per_key` writes, a key is replaced by a new
/// key.
///
/// Sampling is skewed in the same way as in the test harness's workloads. The first slot is chosen with probability
/// 1/2, the second with probability 1/4, and so on.
pub(super) struct KeyPool {
    /// For each slot, its current key and the number of writes to that key.
    slots: Vec<(u64, u64)>,
    next_key: u64,
    max_writes_per_key: u64,
}

impl KeyPool {
    /// Creates a pool with `key_count` slots.
    pub(super) fn new(key_count: u64, max_writes_per_key: u64) -> KeyPool {
        KeyPool {
            slots: (0..key_count).map(|key| (key, 0)).collect(),
            next_key: key_count,
            max_writes_per_key,
        }
    }

    /// Samples a key to read.
    pub(super) fn sample_read(&mut self, rng: &mut Rng) -> u64 {
        self.slots[rng.sample_geometric(self.slots.len() - 1)].0
    }

    /// Samples a key to write. Returns the key and the value to write to it. A key's values count up from 1.
    pub(super) fn sample_write(&mut self, rng: &mut Rng) -> (u64, u64) {
        let last_slot = self.slots.len() - 1;
        let (key, write_count) = &mut self.slots[rng.sample_geometric(last_slot)];
        if *write_count == self.max_writes_per_key {
            *key = self.next_key;
            *write_count = 0;
            self.next_key += 1;
        }
        *write_count += 1;
        (*key, *write_count)
    }
}
