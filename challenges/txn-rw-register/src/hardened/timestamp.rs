//! Timestamps, which give transactions a total order that all nodes agree on.

use std::cell::Cell;
use std::time::Duration;

use dissemination::Origin;
use glomers::Context;

/// The timestamp of a transaction. No two transactions have the same one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Timestamp {
    /// A reading of the node's [`Clock`]. Between two restarts, a node never uses the same reading twice.
    pub(crate) time: u64,
    /// The node that executed the transaction, and its incarnation (which changes on restart). This field breaks ties
    /// between equal clock readings.
    pub(crate) origin: Origin,
}

impl Default for Timestamp {
    /// Returns a timestamp that is earlier than all others.
    fn default() -> Self {
        Self {
            time: 0,
            origin: Origin {
                node: 0,
                incarnation: 0,
            },
        }
    }
}

impl Timestamp {
    /// Returns the timestamp of a node's transaction, assuming that nodes never restart.
    pub(crate) fn for_node(time: u64, node: &str, cx: &Context) -> Self {
        let node = cx.nodes().iter().position(|id| **id == *node);
        let origin = Origin {
            node: node.unwrap_or(usize::MAX),
            incarnation: 0,
        };
        Self { time, origin }
    }
}

/// A hybrid logical clock (Kulkarni et al., "Logical Physical Clocks", 2014). It is ahead of every timestamp that
/// this node has seen, and it is never behind the wall clock.
///
/// The first property makes it a Lamport clock, which is sufficient for isolation. The second property makes the
/// transaction order follow real time, as users expect. Without the second property, the clock would only count
/// transactions, so after a partition the busier side would overwrite even later writes from the other side. A
/// restarted node would count from zero, and its writes would lose until it heard from another node.
#[derive(Debug, Default)]
pub(crate) struct Clock {
    /// The latest time that was returned or observed, in microseconds since the Unix epoch. Each transaction adds at
    /// least one microsecond. That does not push the clock ahead of the wall clock, because a node executes less than
    /// one transaction per microsecond.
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
        self.last.set(time.max(self.last.get()));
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
