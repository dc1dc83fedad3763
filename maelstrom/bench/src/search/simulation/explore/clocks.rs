//! Nodes whose clocks advance one by one.
//!
//! In the asynchronous model no node knows how fast time passes at another. So each node has a host of its own, and time
//! passes there only when the schedule says so. Nodes that rely on the speed of clocks, such as those with
//! leases, share one host and its clock.

use std::time::Duration;

use anyhow::Result;

use crate::host::{Event, Host, NodeFactory, SimulatedHost};
use crate::seed::Seed;

/// The time that passes at one node before it does at the next, while all of them run on.
const SLICE: Duration = Duration::from_millis(20);

/// The nodes of a run and their clocks.
pub(super) struct Clocks {
    /// One host for each clock.
    hosts: Vec<SimulatedHost>,
    /// Whether a host may have something to do.
    is_busy: Vec<bool>,
    /// The time that has yet to pass at each host until all have reached the same time.
    owed: Vec<Duration>,
    is_shared: bool,
}

impl Clocks {
    pub(super) fn new(
        factory: &NodeFactory,
        names: &[String],
        seed: Seed,
        is_shared: bool,
        verbose: bool,
    ) -> Result<Clocks> {
        let groups: Vec<&[String]> = match is_shared {
            true => vec![names],
            false => names.chunks(1).collect(),
        };
        let host = |group: &&[String]| {
            let host = SimulatedHost::new(factory.clone(), group, seed)?;
            Ok(host.verbose(verbose))
        };
        let hosts: Vec<SimulatedHost> = groups.iter().map(host).collect::<Result<_>>()?;
        Ok(Clocks {
            is_busy: vec![true; hosts.len()],
            owed: vec![Duration::ZERO; hosts.len()],
            hosts,
            is_shared,
        })
    }

    /// Whether all nodes have the same clock.
    pub(super) fn is_shared(&self) -> bool {
        self.is_shared
    }

    /// Returns the host of a node, which may have something to do from now on, and the node's number there.
    pub(super) fn host(&mut self, node: usize) -> (&mut SimulatedHost, usize) {
        let (clock, local) = match self.is_shared {
            true => (0, node),
            false => (node, 0),
        };
        self.is_busy[clock] = true;
        (&mut self.hosts[clock], local)
    }

    /// Lets all nodes run until none has anything to do, or one writes something. No time passes.
    pub(super) fn settle(&mut self) -> Result<Option<Event>> {
        for clock in 0..self.hosts.len() {
            if !self.is_busy[clock] {
                continue;
            }
            let host = &mut self.hosts[clock];
            let now = host.now();
            match host.wait(Some(now))? {
                Event::TimeReached => self.is_busy[clock] = false,
                event => return Ok(Some(self.rename(clock, event))),
            }
        }
        Ok(None)
    }

    /// Lets time pass on one clock until a node writes something, at most for `limit`. Returns how much passed.
    pub(super) fn pass(
        &mut self,
        clock: usize,
        limit: Duration,
    ) -> Result<(Duration, Option<Event>)> {
        let host = &mut self.hosts[clock];
        let begin = host.now();
        let event = host.wait(Some(begin + limit))?;
        let passed = host.now() - begin;
        self.is_busy[clock] = true;
        let event = match event {
            Event::TimeReached => None,
            event => Some(self.rename(clock, event)),
        };
        Ok((passed, event))
    }

    /// Lets time pass on all clocks, by turns, until a node writes something or `limit` has passed. Returns how much
    /// passed.
    pub(super) fn flow(&mut self, limit: Duration) -> Result<(Duration, Option<Event>)> {
        let mut passed = Duration::ZERO;
        loop {
            while let Some(clock) = self.owed.iter().position(|owed| !owed.is_zero()) {
                let (elapsed, event) = self.pass(clock, self.owed[clock])?;
                self.owed[clock] = self.owed[clock].saturating_sub(elapsed);
                match event {
                    None => self.owed[clock] = Duration::ZERO,
                    event => return Ok((passed, event)),
                }
            }
            let slice = SLICE.min(limit - passed);
            if slice.is_zero() {
                return Ok((passed, None));
            }
            passed += slice;
            self.owed.fill(slice);
        }
    }

    /// Gives the node of an event the number that it has in the run.
    fn rename(&self, clock: usize, mut event: Event) -> Event {
        if let Event::Line { node, .. } | Event::Exited { node, .. } = &mut event
            && !self.is_shared
        {
            *node = clock;
        }
        event
    }
}
