//! Tracks which client threads are free, and chooses the thread for the next operation.
//!
//! As in Jepsen, the history identifies a client by a **process** number, not by its thread. Each thread has one
//! current process. After an operation with an unknown outcome, the thread switches to a new process number.

use rand::RngExt;
use rand::seq::IteratorRandom;

use crate::tools::seed::ChaCha8Rng;

/// The state of the client threads: whether each thread is free, its current process number, and a round-robin cursor.
#[derive(Clone, Debug)]
pub struct Threads {
    /// The set of free threads. A bit set is fast to scan: a thousand threads take only sixteen 64-bit words.
    free: Vec<u64>,
    free_count: usize,
    /// The current process number of each thread.
    process: Vec<u64>,
    /// The process number that each thread will get when it next needs a new one.
    next_process: Vec<u64>,
    /// The position at which the search for a free thread starts. There is one position for each client thread, and a
    /// last position for the nemesis.
    ///
    /// As in Maelstrom, every call to `dispatch` advances the cursor by exactly one position, no matter which thread
    /// got the operation. A search that starts at the nemesis's position wraps around to thread 0. If all threads are
    /// free, thread 0 is thus chosen twice per cycle.
    cursor: usize,
}

/// The number of threads per word of the bit set.
const WORD_BITS: usize = u64::BITS as usize;

impl Threads {
    /// Creates `count` free threads. Thread *i* starts with process number *i*.
    pub(crate) fn new(count: usize) -> Threads {
        let mut free = vec![0; count.div_ceil(WORD_BITS)];
        for thread in 0..count {
            free[thread / WORD_BITS] |= 1 << (thread % WORD_BITS);
        }
        Threads {
            free,
            free_count: count,
            process: (0..count as u64).collect(),
            next_process: (count as u64..2 * count as u64).collect(),
            cursor: 0,
        }
    }

    /// Returns the number of threads.
    pub fn len(&self) -> usize {
        self.process.len()
    }

    /// Returns whether there are no threads.
    pub fn is_empty(&self) -> bool {
        self.process.is_empty()
    }

    /// Returns whether a thread is free.
    pub fn is_free(&self, thread: usize) -> bool {
        self.free[thread / WORD_BITS] >> (thread % WORD_BITS) & 1 == 1
    }

    /// Returns whether every thread is free.
    pub fn all_free(&self) -> bool {
        self.free_count == self.len()
    }

    /// Returns the current process of a thread.
    pub fn process(&self, thread: usize) -> u64 {
        self.process[thread]
    }

    /// Returns the thread whose current process is `process`.
    pub fn thread_of(&self, process: u64) -> Option<usize> {
        let thread = usize::try_from(process % self.process.len() as u64).ok()?;
        (self.process[thread] == process).then_some(thread)
    }

    /// Returns the first free thread at or after the cursor, wrapping around.
    pub fn next_free(&self) -> Option<usize> {
        self.next_free_among(|_| true)
    }

    /// Returns the first free thread that satisfies `is_eligible`, starting at the cursor and wrapping around.
    pub fn next_free_among(&self, is_eligible: impl Fn(usize) -> bool) -> Option<usize> {
        let from_cursor = self.free_threads_from(self.cursor);
        let from_start = self
            .free_threads_from(0)
            .take_while(|&thread| thread < self.cursor);
        from_cursor
            .chain(from_start)
            .find(|&thread| is_eligible(thread))
    }

    /// Returns a uniformly random free thread.
    pub fn random_free(&self, rng: &mut ChaCha8Rng) -> Option<usize> {
        if self.free_count == 0 {
            return None;
        }
        let mut remaining = rng.random_range(0..self.free_count);
        for (word_index, &bits) in self.free.iter().enumerate() {
            let count = bits.count_ones() as usize;
            if remaining < count {
                return positions_of_ones(bits)
                    .nth(remaining)
                    .map(|bit| word_index * WORD_BITS + bit);
            }
            remaining -= count;
        }
        unreachable!("`free_count` equals the number of set bits")
    }

    /// Returns a uniformly random free thread that satisfies `is_eligible`. Takes time linear in the number of free
    /// threads.
    pub fn random_free_among(
        &self,
        rng: &mut ChaCha8Rng,
        is_eligible: impl Fn(usize) -> bool,
    ) -> Option<usize> {
        self.free_threads_from(0)
            .filter(|&thread| is_eligible(thread))
            .choose(rng)
    }

    /// Returns the free threads from `start` on, in order.
    fn free_threads_from(&self, start: usize) -> impl Iterator<Item = usize> {
        let words = self.free.iter().enumerate().skip(start / WORD_BITS);
        words
            .flat_map(|(word_index, &bits)| {
                positions_of_ones(bits).map(move |bit| word_index * WORD_BITS + bit)
            })
            .skip_while(move |&thread| thread < start)
    }

    /// Records that an operation was assigned to `thread`, and advances the cursor. `thread` is `None` if the operation
    /// was assigned to the nemesis.
    pub(crate) fn dispatch(&mut self, thread: Option<usize>) {
        if let Some(thread) = thread {
            assert!(
                self.is_free(thread),
                "thread {thread} was given work while it is busy"
            );
            self.free[thread / WORD_BITS] &= !(1 << (thread % WORD_BITS));
            self.free_count -= 1;
        }
        self.cursor = (self.cursor + 1) % (self.len() + 1);
    }

    /// Marks a thread as free after its operation has completed. `crashed` is true if the operation's outcome is
    /// unknown (an `info` completion). The thread then gets a new process number.
    pub(crate) fn release(&mut self, thread: usize, crashed: bool) {
        assert!(!self.is_free(thread), "thread {thread} was not busy");
        self.free[thread / WORD_BITS] |= 1 << (thread % WORD_BITS);
        self.free_count += 1;
        if crashed {
            self.process[thread] = self.new_process(thread);
        }
    }

    /// Restores the process number that a thread had in an earlier run, so that the run can be resumed. If the thread
    /// already has a higher number, it keeps that number.
    pub(crate) fn restore_process(&mut self, thread: usize, process: u64) {
        self.process[thread] = self.process[thread].max(process);
        let next = self.process[thread] + self.len() as u64;
        self.next_process[thread] = self.next_process[thread].max(next);
    }

    /// Assigns a new process number to a free thread.
    pub(crate) fn replace_process(&mut self, thread: usize) {
        self.process[thread] = self.new_process(thread);
    }

    /// Allocates an unused process number for `thread`. As in Jepsen, the process number modulo the thread count is
    /// always `thread`. That remainder determines which node a process talks to, so the thread keeps its node.
    pub(crate) fn new_process(&mut self, thread: usize) -> u64 {
        let next = self.next_process[thread] + self.len() as u64;
        std::mem::replace(&mut self.next_process[thread], next)
    }
}

fn positions_of_ones(mut bits: u64) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        if bits == 0 {
            return None;
        }
        let bit = bits.trailing_zeros() as usize;
        // Clear the lowest set bit.
        bits &= bits - 1;
        Some(bit)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tools::seed::Seed;

    #[test]
    fn bit_set_matches_a_naive_model() {
        let mut rng = Seed(1).stream("threads");
        for count in [1, 3, 64, 65, 200] {
            let mut threads = Threads::new(count);
            let mut busy = vec![false; count];
            for _ in 0..500 {
                let free: Vec<usize> = (0..count).filter(|&thread| !busy[thread]).collect();
                let cursor = threads.cursor;
                let next = free.iter().find(|&&thread| thread >= cursor);
                assert_eq!(threads.next_free(), next.or(free.first()).copied());
                assert_eq!(threads.all_free(), free.len() == count);
                let odd_thread = threads.random_free_among(&mut rng, |thread| thread % 2 == 1);
                assert!(odd_thread.is_none_or(|thread| thread % 2 == 1 && !busy[thread]));
                match threads.random_free(&mut rng) {
                    Some(thread) if rng.random() => {
                        threads.dispatch(Some(thread));
                        busy[thread] = true;
                    }
                    chosen => {
                        assert_eq!(chosen.is_none(), free.is_empty());
                        let thread = rng.random_range(0..count);
                        if std::mem::take(&mut busy[thread]) {
                            threads.release(thread, false);
                        }
                    }
                }
            }
        }
    }

    #[test]
    fn every_free_thread_is_chosen_equally_often() {
        let mut rng = Seed(2).stream("threads");
        let mut threads = Threads::new(70);
        // Occupy threads 0 to 65, which leaves four threads free.
        for thread in 0..66 {
            threads.dispatch(Some(thread));
        }
        let mut counts = [0; 4];
        for _ in 0..4000 {
            counts[threads.random_free(&mut rng).unwrap() - 66] += 1;
        }
        assert!(
            counts.iter().all(|count| (900..1100).contains(count)),
            "{counts:?}"
        );
    }
}
