//! Timestamps, which give transactions a total order that all nodes agree on.

use std::cell::Cell;
use std::time::Duration;

use dissemination::Origin;
use serde::{Deserialize, Serialize};

/// The timestamp of a transaction. Timestamps are unique.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Timestamp {
    /// A reading of the node's [`Clock`]. A node never gets the same reading twice, unless it restarts.
    pub(crate) time: u64,
    /// The node that executed the transaction, and the node's incarnation (a number that changes on every restart).
    /// This field breaks ties between equal clock readings.
    pub(crate) origin: Origin,
}

/// A hybrid logical clock (Kulkarni et al., "Logical Physical Clocks", 2014).
///
/// Like a Lamport clock, it stays ahead of every timestamp that this node has seen. Transaction isolation requires only
/// this property.
///
/// The clock is also never behind the wall clock, so that the order of transactions follows real time, as users expect.
/// A plain Lamport clock would only count transactions, and that would cause two problems. After a partition, writes
/// from the busier side would overwrite more recent writes from the other side. A node that has lost its disk would
/// count from zero, so older writes would overwrite its new writes until it heard from another node.
#[derive(Debug, Default)]
pub(crate) struct Clock {
    /// The latest time that `tick` returned or `observe` received, in microseconds since the Unix epoch. Each tick
    /// advances this time by at least one microsecond. These increments do not make the clock drift ahead of the wall
    /// clock, because a transaction takes more than a microsecond of real time.
    last: Cell<u64>,
}

impl Clock {
    /// Returns the time of a new transaction, later than all times returned and observed so far.
    pub(crate) fn tick(&self, wall_clock: Duration) -> u64 {
        let now = (wall_clock.as_micros() as u64).max(self.last.get() + 1);
        self.last.set(now);
        now
    }

    /// Records the time of another node's transaction.
    pub(crate) fn observe(&self, time: u64) {
        self.last.update(|last| last.max(time));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn micros(count: u64) -> Duration {
        Duration::from_micros(count)
    }

    #[test]
    fn ticks_increase_when_the_wall_clock_jumps_backward() {
        let clock = Clock::default();
        let times = [5, 5, 9, 2, 0, 10, 30].map(|wall_clock| clock.tick(micros(wall_clock)));
        assert_eq!(times, [5, 6, 9, 10, 11, 12, 30]);
    }

    #[test]
    fn tick_exceeds_all_observed_times() {
        let clock = Clock::default();
        clock.observe(100);
        assert_eq!(clock.tick(micros(50)), 101);
        clock.observe(20);
        assert_eq!(clock.tick(micros(60)), 102);
        assert_eq!(clock.tick(micros(200)), 200);
    }

    #[test]
    fn restarted_clock_continues_from_the_wall_clock() {
        let old_clock = Clock::default();
        let last = (0..1000).map(|_| old_clock.tick(micros(7))).max();
        let restarted_clock = Clock::default();
        assert!(Some(restarted_clock.tick(micros(2000))) > last);
    }
}
