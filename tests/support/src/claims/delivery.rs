//! Simulates each cell of the table of delivery times in `docs/guarantees.md`.
//!
//! A node that replies from its own memory serves every request, even if it never hears from another node. These checks
//! therefore write at one healthy node while a fault lasts, and then read at all others.

use std::time::Duration;

use eddy_harness::net::{EventKind, Latency};
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Run, Simulation, for_seeds, ms, secs};
use eddy_harness::steering::Command;
use serde_json::Value;

use super::lasting_fault::{BEGINS_AT, ENDS_AT};
use super::slow_node::DelayingHost;
use super::table::{CRASH_HEADINGS, DELIVERY_HEADINGS, only_row};
use super::{Challenge, Solution, cut, node_names, schedule};
use crate::conditions::MAX_LATENCY;

/// The number of writes during a fault. The first meets nodes that have not noticed the fault yet.
const WRITE_COUNT: usize = 3;

/// The time between the reads and the next write.
const GAP: Duration = ms(200);

#[derive(Clone, Copy, Debug, PartialEq)]
enum Fault {
    Dead,
    Paused,
    Split,
    /// The minority receives nothing from the other nodes.
    Deaf,
    /// The other nodes receive nothing from the minority.
    Mute,
    Slow,
    HalfConnected,
}

const FAULTS: [Fault; 7] = [
    Fault::Dead,
    Fault::Paused,
    Fault::Split,
    Fault::Deaf,
    Fault::Mute,
    Fault::Slow,
    Fault::HalfConnected,
];

impl Fault {
    /// Returns the commands that give the fault to the first of `nodes`, and the nodes that stay healthy.
    fn begin(self, nodes: &[String]) -> (Vec<Command>, Vec<String>) {
        let (minority, majority) = nodes.split_at(nodes.len() / 2);
        let on_minority = |begin: fn(String) -> Command| minority.iter().cloned().map(begin);
        let commands = match self {
            Fault::Dead => on_minority(|node| Command::Kill { node }).collect(),
            Fault::Paused => on_minority(|node| Command::Pause { node }).collect(),
            Fault::Split => vec![cut(minority, majority, false)],
            Fault::Deaf => vec![cut(majority, minority, true)],
            Fault::Mute => vec![cut(minority, majority, true)],
            Fault::Slow => return (Vec::new(), nodes[1..].to_vec()),
            Fault::HalfConnected => {
                let commands = vec![cut(&nodes[..1], &nodes[2..], false)];
                return (commands, nodes[1..].to_vec());
            }
        };
        (commands, majority.to_vec())
    }
}

/// One simulated fault.
struct Case<'a> {
    solution: Solution<'a>,
    fault: Fault,
    /// All nodes, beginning with those that have the fault.
    nodes: Vec<String>,
    latency: Duration,
    /// The time within which a write must be readable.
    bound: Duration,
    /// Whether the first writer's messages to other nodes are dropped while the fault lasts.
    has_silent_writer: bool,
}

pub(super) fn replies_from_memory(challenge: &Challenge) -> bool {
    only_row(challenge, CRASH_HEADINGS)[5].starts_with("in one node's memory")
}

/// Returns each solution with its stated time, or `None` if the table says that it depends on the hub.
fn stated_bounds(challenge: &Challenge) -> Vec<(Solution<'_>, Option<Duration>)> {
    let cells = only_row(challenge, DELIVERY_HEADINGS);
    ["simple", "failover", "hardened"]
        .into_iter()
        .zip(&cells[1..])
        .filter(|(_, cell)| !cell.is_empty())
        .map(|(strategy, cell)| {
            let seconds = cell.strip_suffix(" s").and_then(|text| text.parse().ok());
            assert!(
                seconds.is_some() || cell == "only through the hub",
                "{cell:?} is not in the table's legend: {cells:?}"
            );
            (challenge.solution(strategy), seconds.map(secs))
        })
        .collect()
}

pub fn writes_spread_among_healthy_nodes_in_the_stated_time(challenge: &Challenge) {
    for (solution, bound) in stated_bounds(challenge) {
        for_seeds(2, |seed| {
            let Some(bound) = bound else {
                let case = Case::new(solution, Fault::Dead, 5, secs(5));
                assert!(case.check(seed).is_err(), "it delivers without its hub");
                return;
            };
            for fault in FAULTS {
                for node_count in [3, 5, 25] {
                    let mut case = Case::new(solution, fault, node_count, bound);
                    if seed.0 % 2 == 1 {
                        case.latency = ms(10);
                    }
                    // Only the first nodes have a special role, so a large cluster needs no other position.
                    let position_count = if node_count > 5 { 1 } else { node_count };
                    for _ in 0..position_count {
                        case.check(seed).unwrap_or_else(|error| panic!("{error}"));
                        case.nodes.rotate_left(1);
                    }
                }
            }
        });
    }
}

pub fn node_that_stops_forwarding_fails_under_each_fault(challenge: &Challenge) {
    for (solution, bound) in stated_bounds(challenge) {
        for (fault, bound) in bound.iter().flat_map(|&bound| FAULTS.map(|f| (f, bound))) {
            let case = Case {
                has_silent_writer: true,
                ..Case::new(solution, fault, 5, bound)
            };
            assert!(
                case.check(Seed(1)).is_err(),
                "{} passes under {fault:?}",
                solution.name()
            );
        }
    }
}

impl<'a> Case<'a> {
    fn new(solution: Solution<'a>, fault: Fault, node_count: usize, bound: Duration) -> Self {
        Self {
            solution,
            fault,
            nodes: node_names(node_count),
            latency: MAX_LATENCY,
            bound,
            has_silent_writer: false,
        }
    }

    /// Checks that all healthy nodes return the same after each write, and not what they returned before it.
    fn check(&self, seed: Seed) -> Result<(), String> {
        let (faults, healthy) = self.fault.begin(&self.nodes);
        let challenge = self.solution.challenge;
        // A slow node still receives in time, so a hardened solution keeps it up to date.
        let is_hardened = self.solution.name() == challenge.solution("hardened").name();
        let readers = match self.fault {
            Fault::Slow if is_hardened => &self.nodes,
            _ => &healthy,
        };
        let write_and_read = challenge.write_and_read.expect("it replicates data");
        let request = |node: &String, body| Command::Request {
            node: node.clone(),
            body,
        };
        let mut timeline = vec![(Duration::ZERO, Command::Traffic { rate: 0.0 })];
        for (number, node) in (1..).zip(&self.nodes) {
            timeline.push((
                ms(20) * number as u32,
                request(node, write_and_read(number).write),
            ));
        }
        timeline.extend(faults.into_iter().map(|command| (BEGINS_AT, command)));
        let writers = Vec::from_iter(healthy.iter().rev().cycle().take(WRITE_COUNT));
        if self.has_silent_writer {
            let mut others = self.nodes.clone();
            others.retain(|node| node != writers[0]);
            timeline.push((BEGINS_AT, cut(&[writers[0].clone()], &others, true)));
        }
        let mut read_times = vec![BEGINS_AT - GAP];
        for (index, writer) in writers.iter().enumerate() {
            let at = read_times[index] + GAP;
            timeline.push((
                at,
                request(writer, write_and_read(1000 * (index + 1)).write),
            ));
            read_times.push(at + self.bound);
        }
        for &at in &read_times {
            let reads = readers
                .iter()
                .map(|node| request(node, write_and_read(0).read));
            timeline.extend(reads.map(|read| (at, read)));
        }
        let end = read_times[WRITE_COUNT] + GAP;
        assert!(end < ENDS_AT, "the fault must outlast the last read");

        let slow_node = (self.fault == Fault::Slow).then_some(&*self.nodes[0]);
        let mut host = DelayingHost::new(self.solution, self.nodes.len(), slow_node, seed);
        let run = Simulation::new(seed)
            .node_count(self.nodes.len())
            .latency(Latency::constant(self.latency))
            .commands(schedule(timeline))
            .record_all_messages()
            .run_on(&mut host, challenge.light_load().time_limit(end));
        assert!(run.failure().is_none(), "{:?}", run.failure());

        for (writer, &[earlier, later]) in writers.iter().zip(read_times.array_windows()) {
            let before = replies_at(&run, earlier);
            let after = replies_at(&run, later);
            assert_eq!(after.len(), readers.len(), "every node replies");
            if after
                .iter()
                .any(|reply| *reply != after[0] || before.contains(reply))
            {
                return Err(format!(
                    "{} under {:?} of {}, {} nodes, {:?} per hop: {:?} after a write at {writer}, {readers:?} \
                     returned {after:?}",
                    self.solution.name(),
                    self.fault,
                    self.nodes[0],
                    self.nodes.len(),
                    self.latency,
                    self.bound,
                ));
            }
        }
        Ok(())
    }
}

/// Returns the replies to the reads at time `at`, without their IDs and with their lists sorted.
fn replies_at(run: &Run, at: Duration) -> Vec<Value> {
    let start = run.journal().origin() + at;
    run.journal()
        .events()
        .iter()
        .filter(|event| event.kind == EventKind::Send)
        .filter(|event| (start..start + GAP / 2).contains(&event.time))
        .filter(|event| run.journal().name(event.message.dest).starts_with('c'))
        .map(|event| {
            let mut body: Value = serde_json::from_str(&event.message.body).expect("it is JSON");
            let fields = body.as_object_mut().expect("a body is an object");
            fields.remove("in_reply_to");
            fields.remove("msg_id");
            for list in fields.values_mut().filter_map(Value::as_array_mut) {
                list.sort_by_key(Value::to_string);
            }
            body
        })
        .collect()
}
