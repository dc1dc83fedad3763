//! Gives each node its own clock, which advances independently of the others.
//!
//! In the asynchronous model, a node cannot assume anything about the speed of another node's clock. Each node
//! therefore runs on its own host, where time advances only when the schedule calls for it. Nodes that depend on clock
//! rates, such as nodes with leases, share one host and its clock.

use std::time::Duration;

use anyhow::Result;

use crate::host::{Event, Host, NodeFactory, SimulatedHost};
use crate::seed::Seed;

/// The time slice by which the clocks advance in turn while all nodes run freely.
const SLICE: Duration = Duration::from_millis(20);

/// The nodes of a run and their clocks.
pub(super) struct Clocks {
    /// One host for each clock.
    hosts: Vec<SimulatedHost>,
    /// Whether each host may have work to do.
    is_busy: Vec<bool>,
    /// The time by which each host must still advance to finish the current slice.
    remaining: Vec<Duration>,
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
            remaining: vec![Duration::ZERO; hosts.len()],
            hosts,
            is_shared,
        })
    }

    /// Returns whether all nodes share one clock.
    pub(super) fn is_shared(&self) -> bool {
        self.is_shared
    }

    /// Returns the host of a node and the node's index on that host, and marks the host as busy.
    pub(super) fn host(&mut self, node: usize) -> (&mut SimulatedHost, usize) {
        let (clock, local) = match self.is_shared {
            true => (0, node),
            false => (node, 0),
        };
        self.is_busy[clock] = true;
        (&mut self.hosts[clock], local)
    }

    /// Runs all nodes until they are idle or one of them produces output. No time passes.
    pub(super) fn settle(&mut self) -> Result<Option<Event>> {
        for clock in 0..self.hosts.len() {
            if !self.is_busy[clock] {
                continue;
            }
            let host = &mut self.hosts[clock];
            let now = host.now();
            match host.wait(Some(now))? {
                Event::TimeReached => self.is_busy[clock] = false,
                event => return Ok(Some(self.to_cluster_index(clock, event))),
            }
        }
        Ok(None)
    }

    /// Advances one clock until a node produces output, but by at most `limit`. Returns the elapsed time and the
    /// output.
    pub(super) fn advance(
        &mut self,
        clock: usize,
        limit: Duration,
    ) -> Result<(Duration, Option<Event>)> {
        let host = &mut self.hosts[clock];
        let begin = host.now();
        let event = host.wait(Some(begin + limit))?;
        let total_elapsed = host.now() - begin;
        self.is_busy[clock] = true;
        let event = match event {
            Event::TimeReached => None,
            event => Some(self.to_cluster_index(clock, event)),
        };
        Ok((total_elapsed, event))
    }

    /// Advances all clocks in turn until a node produces output or `limit` has elapsed. Returns the elapsed time and
    /// the output.
    pub(super) fn run_freely(&mut self, limit: Duration) -> Result<(Duration, Option<Event>)> {
        let mut total_elapsed = Duration::ZERO;
        loop {
            while let Some(clock) = self
                .remaining
                .iter()
                .position(|remaining| !remaining.is_zero())
            {
                let (elapsed, event) = self.advance(clock, self.remaining[clock])?;
                self.remaining[clock] = self.remaining[clock].saturating_sub(elapsed);
                match event {
                    None => self.remaining[clock] = Duration::ZERO,
                    event => return Ok((total_elapsed, event)),
                }
            }
            let slice = SLICE.min(limit - total_elapsed);
            if slice.is_zero() {
                return Ok((total_elapsed, None));
            }
            total_elapsed += slice;
            self.remaining.fill(slice);
        }
    }

    /// Translates the node index in an event from the host's numbering to the cluster's.
    fn to_cluster_index(&self, clock: usize, mut event: Event) -> Event {
        if let Event::Line { node, .. } | Event::Exited { node, .. } = &mut event
            && !self.is_shared
        {
            *node = clock;
        }
        event
    }
}
