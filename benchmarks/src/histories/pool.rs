//! A seeded random number generator, and the pool of active keys that operations sample from.

/// The SplitMix64 pseudorandom number generator (Steele, Lea and Flood 2014).
pub struct Rng(u64);

impl Rng {
    /// Creates a generator.
    pub fn new(seed: u64) -> Rng {
        Rng(seed)
    }

    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ self.0 >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ mixed >> 31
    }

    /// Returns a random number below `bound`. The bias is negligible for the small bounds used here.
    pub fn below(&mut self, bound: u64) -> u64 {
        self.next() % bound
    }

    /// Returns true with probability 1 / `n`.
    pub fn one_in(&mut self, n: u64) -> bool {
        self.below(n) == 0
    }

    /// Samples a number *i* with probability 2^-(*i* + 1), and returns the smaller of *i* and `max`.
    fn sample_geometric(&mut self, max: usize) -> usize {
        (self.next().trailing_zeros() as usize).min(max)
    }
}

/// A fixed number of active keys, each of which is replaced after `max_writes_per_key` writes. Each active key occupies
/// a slot. As in the test harness's workloads, the first slot is chosen half of the time, the second a quarter of the
/// time, and so on.
pub struct KeyPool {
    /// The key in each slot, and the number of writes to it.
    slots: Vec<(u64, u64)>,
    next_key: u64,
    max_writes_per_key: u64,
}

impl KeyPool {
    /// Creates a pool of `key_count` active keys.
    pub fn new(key_count: u64, max_writes_per_key: u64) -> KeyPool {
        KeyPool {
            slots: (0..key_count).map(|key| (key, 0)).collect(),
            next_key: key_count,
            max_writes_per_key,
        }
    }

    /// Samples a key to read.
    pub fn sample_read(&mut self, rng: &mut Rng) -> u64 {
        self.slots[rng.sample_geometric(self.slots.len() - 1)].0
    }

    /// Samples a key to write, and returns it with the next value for that key: 1, 2, 3, and so on.
    pub fn sample_write(&mut self, rng: &mut Rng) -> (u64, u64) {
        let last_slot = self.slots.len() - 1;
        let (key, write_count) = &mut self.slots[rng.sample_geometric(last_slot)];
        if *write_count == self.max_writes_per_key {
            (*key, *write_count) = (self.next_key, 0);
            self.next_key += 1;
        }
        *write_count += 1;
        (*key, *write_count)
    }
}
