//! Makes one node slow. No fault of the network can do that, because each of them treats all nodes alike.

use std::collections::VecDeque;
use std::time::Duration;

use anyhow::Result;
use eddy_harness::cluster::host::{Event, Host, NodeFactory, SimulatedHost, StderrLine};
use eddy_harness::seed::Seed;
use eddy_harness::simulation::ms;
use rand::RngExt;
use serde_json::Value;

use super::lasting_fault::{BEGINS_AT, ENDS_AT};
use super::{Solution, node_names};

/// A host that holds back one node's messages to its peers while the fault lasts.
pub(super) struct DelayingHost {
    host: SimulatedHost,
    slow_node: Option<usize>,
    delay: Duration,
    /// The messages that are held back, each with the time of its release.
    held: VecDeque<(Duration, Event)>,
    pub delayed_count: usize,
}

impl DelayingHost {
    /// Creates a host whose `slow_node`, if there is one, is 2 to 5 s late.
    pub(super) fn new(
        solution: Solution,
        node_count: usize,
        slow_node: Option<&str>,
        seed: Seed,
    ) -> Self {
        let factory = NodeFactory::new(solution.step.node_factory());
        let names = node_names(node_count);
        let mut rng = seed.stream(slow_node.unwrap_or_default());
        Self {
            host: SimulatedHost::new(factory, &names, seed).expect("the host starts"),
            slow_node: names.iter().position(|name| Some(&**name) == slow_node),
            delay: ms(rng.random_range(2000..=5000)),
            held: VecDeque::new(),
            delayed_count: 0,
        }
    }

    fn is_late(&self, event: &Event) -> bool {
        let Event::Line { node, line } = event else {
            return false;
        };
        if Some(*node) != self.slow_node || !(BEGINS_AT..ENDS_AT).contains(&self.now()) {
            return false;
        }
        let message: Value = serde_json::from_str(line).expect("a node writes JSON");
        message["dest"]
            .as_str()
            .is_some_and(|dest| dest.starts_with('n'))
    }
}

impl Host for DelayingHost {
    fn wait(&mut self, until: Option<Duration>) -> Result<Event> {
        let release_at = self.held.front().map(|(at, _)| *at);
        if release_at.is_some_and(|at| at <= self.now())
            && let Some((_, event)) = self.held.pop_front()
        {
            return Ok(event);
        }
        let event = self.host.wait(until.into_iter().chain(release_at).min())?;
        if !self.is_late(&event) {
            return Ok(event);
        }
        self.held.push_back((self.now() + self.delay, event));
        self.delayed_count += 1;
        Ok(Event::Woken)
    }

    fn now(&self) -> Duration {
        self.host.now()
    }

    fn start(&mut self, node: usize) -> Result<()> {
        self.host.start(node)
    }

    fn deliver(&mut self, node: usize, line: Vec<u8>) {
        self.host.deliver(node, line);
    }

    fn kill(&mut self, node: usize) -> Result<()> {
        self.host.kill(node)
    }

    fn pause(&mut self, node: usize) -> Result<()> {
        self.host.pause(node)
    }

    fn resume(&mut self, node: usize) -> Result<()> {
        self.host.resume(node)
    }

    fn take_stderr(&mut self) -> Vec<StderrLine> {
        self.host.take_stderr()
    }
}
