//! Describes which nodes could exchange messages at each time of a run.

use std::time::Duration;

use crate::history::Operation;

/// Which nodes were connected at each time of a run, and when they restarted. A node is identified
/// by its position in the list of names.
#[derive(Clone, Debug)]
pub struct Connectivity {
    nodes: Vec<String>,
    /// The periods in order. The first starts at time zero.
    periods: Vec<Period>,
    /// The restarts of each node, in order.
    restarts: Vec<Vec<Restart>>,
}

/// A stretch of time in which no fault starts or ends.
#[derive(Clone, Debug)]
struct Period {
    start: Duration,
    groups: Vec<Option<u32>>,
}

#[derive(Clone, Copy, Debug)]
struct Restart {
    /// The position in the history.
    index: usize,
    time: Duration,
}

impl Connectivity {
    /// Describes a run in which all of `nodes` stay connected. The list may be empty if the nodes
    /// are unknown.
    pub fn new(nodes: &[String]) -> Connectivity {
        Connectivity {
            nodes: nodes.to_vec(),
            periods: vec![Period {
                start: Duration::ZERO,
                groups: vec![Some(0); nodes.len()],
            }],
            restarts: vec![Vec::new(); nodes.len()],
        }
    }

    /// Records that from `time` on, two nodes are connected if they have the same number in
    /// `groups`. A node that is not running has no number. Changes must be recorded in order.
    ///
    /// # Panics
    ///
    /// Panics unless `groups` has one item per node.
    pub fn regroup(&mut self, time: Duration, groups: Vec<Option<u32>>) {
        assert_eq!(groups.len(), self.nodes.len(), "one group per node");
        // In real time, the entries of a history can be slightly out of order.
        let start = time.max(self.periods[self.periods.len() - 1].start);
        self.periods.push(Period { start, groups });
    }

    /// Records that `entry` restarted a node.
    pub fn restart(&mut self, node: usize, entry: &Operation) {
        self.restarts[node].push(Restart {
            index: entry.index,
            time: entry.time,
        });
    }

    pub(super) fn nodes(&self) -> &[String] {
        &self.nodes
    }

    pub(super) fn has_faults(&self) -> bool {
        self.periods.len() > 1
    }

    /// Returns the time of a node's last restart before the history entry at `index`.
    pub(super) fn last_restart(&self, node: usize, index: usize) -> Option<Duration> {
        let restarts = &self.restarts[node];
        let count = restarts.partition_point(|restart| restart.index < index);
        Some(restarts[..count].last()?.time)
    }

    /// Returns a clock that runs only while the two nodes are connected.
    pub(super) fn clock(&self, a: usize, b: usize) -> Clock<'_> {
        let mut clock = Clock {
            periods: &self.periods,
            nodes: (a, b),
            readings: vec![Duration::ZERO],
        };
        for (index, next) in self.periods[1..].iter().enumerate() {
            clock.readings.push(clock.reading_in(index, next.start));
        }
        clock
    }
}

/// A clock that runs only while two nodes are connected.
pub(super) struct Clock<'a> {
    periods: &'a [Period],
    nodes: (usize, usize),
    /// What the clock shows at the start of each period.
    readings: Vec<Duration>,
}

impl Clock<'_> {
    /// Returns how long the nodes were connected between two times.
    pub fn elapsed(&self, from: Duration, to: Duration) -> Duration {
        self.reading(to).saturating_sub(self.reading(from))
    }

    fn reading(&self, time: Duration) -> Duration {
        let count = self.periods.partition_point(|period| period.start <= time);
        self.reading_in(count - 1, time)
    }

    fn reading_in(&self, index: usize, time: Duration) -> Duration {
        let Period { start, groups } = &self.periods[index];
        let (a, b) = self.nodes;
        if groups[a].is_some() && groups[a] == groups[b] {
            self.readings[index] + (time - *start)
        } else {
            self.readings[index]
        }
    }
}
