//! Sorting that is compiled once.
//!
//! The compiler translates the sort of the standard library anew for every closure, in about a quarter of a second. Checkers
//! and stories sort in a hundred places, mostly a few elements. [`Sort`] sorts their positions with one copy of it. It takes
//! about twice as long, so the inner loops of the checkers keep the standard one.

use std::cmp::Ordering;

/// Stable sorts of a slice.
pub trait Sort<T> {
    /// Sorts as [`slice::sort_by`] does.
    fn order_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Sorts as [`slice::sort_by_key`] does.
    fn order_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.order_by(|a, b| key(a).cmp(&key(b)));
    }

    /// Sorts as [`slice::sort`] does.
    fn order(&mut self)
    where
        T: Ord,
    {
        self.order_by(T::cmp);
    }
}

impl<T> Sort<T> for [T] {
    fn order_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        let sources = positions(self.len(), &mut |a, b| compare(&self[a], &self[b]));
        rearrange(sources, &mut |a, b| self.swap(a, b));
    }
}

/// For each position the one whose element belongs there.
fn positions(length: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<usize> {
    let mut positions: Vec<usize> = (0..length).collect();
    positions.sort_by(|a, b| compare(*a, *b));
    positions
}

/// Moves the elements to their positions, cycle by cycle.
fn rearrange(mut sources: Vec<usize>, swap: &mut dyn FnMut(usize, usize)) {
    for first in 0..sources.len() {
        let mut place = first;
        loop {
            let source = std::mem::replace(&mut sources[place], place);
            if source == first || source == place {
                break;
            }
            swap(place, source);
            place = source;
        }
    }
}

#[cfg(test)]
mod tests {
    use rand::{RngExt, SeedableRng};
    use rand_chacha::ChaCha8Rng;

    use super::*;

    #[test]
    fn order_is_that_of_the_stable_sort() {
        let mut rng = ChaCha8Rng::seed_from_u64(1);
        for length in 0..200 {
            let mut ours: Vec<(u8, usize)> =
                (0..length).map(|at| (rng.random_range(0..9), at)).collect();
            let mut expected = ours.clone();
            ours.order_by_key(|(key, _)| *key);
            expected.sort_by_key(|(key, _)| *key);
            assert_eq!(ours, expected);
        }
    }
}
