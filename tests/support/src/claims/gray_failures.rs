//! Simulates each cell of the table of slow and half-connected nodes in `challenges/README.md`.

use std::collections::VecDeque;
use std::time::Duration;

use anyhow::Result;
use eddy_harness::host::{Event, Host, NodeFactory, SimulatedHost, StderrLine};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Run, Simulation, for_seeds, ms, secs};
use eddy_harness::steering::Command;
use rand::RngExt;
use serde_json::Value;

use super::challenge::with_options;
use super::lasting_fault::{BEGINS_AT, ENDS_AT, GRACE, assert_serve};
use super::table::{GRAY_FAILURE_HEADINGS, rows};
use super::{Challenge, MAX_LATENCY, cut, node_names, schedule};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Fault {
    Slow,
    HalfConnected,
}

impl Fault {
    /// Returns the connected majority, if the first of `nodes` has the fault.
    fn healthy_nodes(self, nodes: &[String]) -> Vec<String> {
        match self {
            Fault::Slow => nodes[1..].to_vec(),
            Fault::HalfConnected => [&nodes[1..2], &nodes[3..]].concat(),
        }
    }
}

pub(super) fn has_rows(challenge: &Challenge) -> bool {
    !rows(challenge, GRAY_FAILURE_HEADINGS).is_empty()
}

pub fn majority_serves_beside_a_slow_or_half_connected_node_where_stated(challenge: &Challenge) {
    for cells in rows(challenge, GRAY_FAILURE_HEADINGS) {
        let strategy = &cells[1];
        for (fault, cell) in [Fault::Slow, Fault::HalfConnected]
            .into_iter()
            .zip(&cells[2..])
        {
            let must_serve = match cell.as_str() {
                "serves" => true,
                "some" | "may stall" => false,
                _ => panic!("{cell:?} is not in the table's legend: {cells:?}"),
            };
            let case = format!("{} {strategy} under {fault:?}", challenge.name);
            for_seeds(1, |seed| {
                let is_small = fault == Fault::Slow && seed.0.is_multiple_of(2);
                let mut nodes = node_names(if is_small { 3 } else { 5 });
                let mut had_effect = false;
                for _ in 0..nodes.len() {
                    let (run, has_hit_messages) =
                        simulate(challenge, strategy, fault, &nodes, seed);
                    run.assert_safe();
                    if must_serve {
                        assert_serve(&case, &run, &fault.healthy_nodes(&nodes), BEGINS_AT + GRACE);
                    }
                    had_effect |= has_hit_messages;
                    nodes.rotate_left(1);
                }
                assert!(had_effect, "{case}: the fault hit no message");
            });
        }
    }
}

/// Gives the fault to the first of `nodes`. Returns the run, and whether the fault hit any message.
fn simulate(
    challenge: &Challenge,
    strategy: &str,
    fault: Fault,
    nodes: &[String],
    seed: Seed,
) -> (Run, bool) {
    let factory = NodeFactory::new(challenge.step(strategy).node_factory());
    let names = node_names(nodes.len());
    let mut host = DelayingHost {
        host: SimulatedHost::new(factory, &names, seed).expect("the host starts"),
        slow_node: None,
        delay: ms(seed.stream(&nodes[0]).random_range(2000..=5000)),
        held: VecDeque::new(),
        delayed_count: 0,
    };
    let mut timeline = vec![(ENDS_AT, Command::Heal)];
    match fault {
        Fault::Slow => {
            host.slow_node = names.iter().position(|name| *name == nodes[0]);
            // The checkers cannot see the host's delays, so this negligible one tells them that messages are late.
            timeline.push((
                BEGINS_AT - secs(1),
                Command::Delay {
                    share: 0.01,
                    up_to_ms: 1,
                },
            ));
        }
        Fault::HalfConnected => {
            // A leader has time to settle on the two followers that it still reaches, and then loses one of them.
            timeline.push((BEGINS_AT - secs(2), cut(&nodes[..1], &nodes[3..], false)));
            timeline.push((
                BEGINS_AT,
                cut(&nodes[2..3], &[&nodes[..2], &nodes[3..]].concat(), false),
            ));
        }
    }
    let load = if let Some(loads) = challenge.queue_loads {
        with_options(challenge.light_load(), loads.shared).concurrency(20 * nodes.len())
    } else {
        challenge.light_load().concurrency(2 * nodes.len())
    };
    let run = Simulation::new(seed)
        .node_count(nodes.len())
        .latency(Latency::constant(MAX_LATENCY / 2))
        .commands(schedule(timeline))
        .note(format_args!(
            "{} {strategy}, {fault:?} {}",
            challenge.name, nodes[0]
        ))
        .run_on(&mut host, load.time_limit(ENDS_AT + secs(1)));
    let has_hit_messages = host.delayed_count > 0 || run.net().dropped > 0;
    (run, has_hit_messages)
}

/// A host that holds back one node's messages to its peers while the fault lasts.
struct DelayingHost {
    host: SimulatedHost,
    slow_node: Option<usize>,
    delay: Duration,
    /// The messages that are held back, each with the time of its release.
    held: VecDeque<(Duration, Event)>,
    delayed_count: usize,
}

impl DelayingHost {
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
