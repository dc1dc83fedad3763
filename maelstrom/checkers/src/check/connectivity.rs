//! Describes which nodes could exchange messages at each time of a run.

use std::ops::Range;
use std::time::Duration;

use foldhash::HashMap;

use super::set_full::NodeOf;
use crate::history::{History, Operation, Process};

/// Which nodes were connected at each time of a run, and when they restarted. A node is identified
/// by its position in the list of names.
#[derive(Clone, Debug)]
#[doc(hidden)]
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

    /// Returns for how much of `period` two nodes were not connected. That is zero if one of the names is unknown.
    #[doc(hidden)]
    pub fn time_apart(&self, names: [&str; 2], period: Range<Duration>) -> Duration {
        let position = |name: &str| self.nodes.iter().position(|node| node == name);
        let Some(nodes) = names.into_iter().map(position).collect() else {
            return Duration::ZERO;
        };
        let clock = self.clock(nodes);
        let connected = clock
            .reading(period.end)
            .saturating_sub(clock.reading(period.start));
        period.end.saturating_sub(period.start) - connected
    }

    pub(super) fn nodes(&self) -> &[String] {
        &self.nodes
    }

    fn has_faults(&self) -> bool {
        self.periods.len() > 1
    }

    /// Returns the time of a node's last restart before the history entry at `index`.
    fn last_restart(&self, node: usize, index: usize) -> Option<Duration> {
        let restarts = &self.restarts[node];
        let count = restarts.partition_point(|restart| restart.index < index);
        Some(restarts[..count].last()?.time)
    }

    /// Returns a clock that runs only while all of `nodes` are connected.
    pub(super) fn clock(&self, nodes: Vec<usize>) -> Clock<'_> {
        let mut clock = Clock {
            connectivity: self,
            nodes,
            readings: vec![Duration::ZERO],
        };
        for (index, next) in self.periods[1..].iter().enumerate() {
            clock.readings.push(clock.reading_in(index, next.start));
        }
        clock
    }
}

/// A clock that runs only while some nodes are connected.
pub(super) struct Clock<'a> {
    connectivity: &'a Connectivity,
    nodes: Vec<usize>,
    /// What the clock shows at the start of each period.
    readings: Vec<Duration>,
}

impl Clock<'_> {
    /// Returns how long the clock ran from `known_at` until the start of a read that missed a write. A restart of the
    /// reader resets the clock, because it may have had the write before.
    pub(super) fn until_miss(
        &self,
        known_at: Duration,
        reader: usize,
        invocation: &Operation,
        completion: &Operation,
    ) -> Duration {
        // A read that began before a restart may have been answered after it.
        let restart = self.connectivity.last_restart(reader, completion.index);
        let start = known_at.max(restart.unwrap_or_default());
        self.reading(invocation.time)
            .saturating_sub(self.reading(start))
    }

    fn reading(&self, time: Duration) -> Duration {
        let periods = &self.connectivity.periods;
        let count = periods.partition_point(|period| period.start <= time);
        self.reading_in(count - 1, time)
    }

    fn reading_in(&self, index: usize, time: Duration) -> Duration {
        let Period { start, groups } = &self.connectivity.periods[index];
        let group = groups[self.nodes[0]];
        if group.is_some() && self.nodes.iter().all(|&node| groups[node] == group) {
            self.readings[index] + (time - *start)
        } else {
            self.readings[index]
        }
    }
}

/// The nodes of a run: which of them each client uses, and which were connected.
pub(super) struct Cluster<'a> {
    connectivity: &'a Connectivity,
    nodes_by_process: HashMap<u64, usize>,
}

impl<'a> Cluster<'a> {
    /// Returns `None` if the run has faults, and the node of a client is unknown.
    pub(super) fn new(
        history: &History,
        connectivity: &'a Connectivity,
        node_of: &NodeOf<'_>,
    ) -> Option<Cluster<'a>> {
        let names = connectivity.nodes().iter().map(String::as_str);
        let positions: HashMap<&str, usize> = names.zip(0..).collect();
        let mut nodes_by_process = HashMap::default();
        for entry in history.iter() {
            if let Process::Client(process) = entry.process
                && !nodes_by_process.contains_key(&process)
            {
                match node_of(entry.process).and_then(|name| positions.get(&*name)) {
                    Some(&node) => {
                        nodes_by_process.insert(process, node);
                    }
                    None if connectivity.has_faults() => return None,
                    None => {}
                }
            }
        }
        Some(Cluster {
            connectivity,
            nodes_by_process,
        })
    }

    /// Returns the node that performs a read, if its misses must be tracked separately. Without
    /// faults all clocks agree, so only the last miss of any reader matters.
    pub(super) fn separate_reader(&self, read: &Operation) -> Option<usize> {
        if !self.connectivity.has_faults() {
            return None;
        }
        self.node_of(read)
    }

    /// Returns the node to which the client of `entry` talks.
    pub(super) fn node_of(&self, entry: &Operation) -> Option<usize> {
        match entry.process {
            Process::Client(process) => self.nodes_by_process.get(&process).copied(),
            Process::Nemesis => None,
        }
    }

    pub(super) fn connectivity(&self) -> &'a Connectivity {
        self.connectivity
    }
}
