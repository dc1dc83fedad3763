//! Checks that a backlog of requests does not make the nodes grow. The measure of memory is the number of pending
//! tasks, which includes waiting handlers. Stored data is not counted, because most solutions keep all of it.

use std::time::Duration;

use anyhow::Result;
use eddy_harness::host::{Event, Host, NodeFactory, SimulatedHost};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Simulation, secs};
use eddy_harness::steering::Command;

use super::table::{Row, rows};
use super::{MAX_LATENCY, cut, node_names, schedule};

const NODES: usize = 3;

/// Clients send requests only until this time.
const BURST_ENDS_AT: Duration = secs(3);

/// A partition holds the backlog up until this time.
const HEALS_AT: Duration = secs(10);

/// When tasks are counted: soon after the burst, several retries later, and when all work is done.
const COUNT_AT: [Duration; 3] = [secs(5), secs(9), secs(40)];

/// An idle node has its background task, and may have a call to each peer in progress.
const MAX_IDLE_TASKS: usize = NODES * NODES;

#[test]
fn tasks_do_not_pile_up_after_a_burst() {
    for row in rows() {
        let [early, late, idle] = count_tasks(&row, Seed(0));
        let counts = format!(
            "{} has {early}, {late} and {idle} tasks at {COUNT_AT:?}",
            row.challenge
        );
        eprintln!("{counts}");
        assert!(late <= early + MAX_IDLE_TASKS, "tasks pile up: {counts}");
        assert!(idle <= MAX_IDLE_TASKS, "tasks are left over: {counts}");
        if row.has_queues() {
            assert!(late > MAX_IDLE_TASKS, "there was no backlog: {counts}");
        }
    }
}

/// Sends a burst of requests, and cuts off one node in the middle of it.
fn count_tasks(row: &Row, seed: Seed) -> [usize; 3] {
    let nodes = node_names(NODES);
    let mut load = row
        .load()
        .rate(100.0)
        .concurrency(100 * NODES)
        .time_limit(COUNT_AT[2] + secs(1));
    if row.has_queues() {
        load = load
            .option("capacities", 1)
            .option("ms-per-unit", 50)
            .option("load", 5);
    }
    let factory = NodeFactory::new(row.node_factory());
    let mut host = CountingHost {
        host: SimulatedHost::new(factory, &nodes, seed).expect("the host starts"),
        counts: Vec::new(),
    };
    Simulation::new(seed)
        .node_count(NODES)
        .latency(Latency::constant(MAX_LATENCY))
        .commands(schedule(vec![
            (BURST_ENDS_AT / 2, cut(&nodes[..1], &nodes[1..], false)),
            (BURST_ENDS_AT, Command::Traffic { rate: 0.0 }),
            (HEALS_AT, Command::Heal),
        ]))
        .note(&row.challenge)
        .run_on(&mut host, load)
        .assert_safe();
    host.counts.try_into().expect("the run outlasts the counts")
}

/// A host that asks its nodes for their pending tasks. Tokio's own metrics leave out the tasks of a `LocalSet`.
struct CountingHost {
    host: SimulatedHost,
    /// The tasks of all nodes, at each time in [`COUNT_AT`] that has passed.
    counts: Vec<usize>,
}

impl Host for CountingHost {
    fn wait(&mut self, until: Option<Duration>) -> Result<Event> {
        let count_at = COUNT_AT.get(self.counts.len()).copied();
        let event = self.host.wait(until.into_iter().chain(count_at).min())?;
        for line in self.host.take_stderr() {
            if let Some(count) = line.text.strip_prefix("count ")
                && let Some(total) = self.counts.last_mut()
            {
                *total += count.parse::<usize>()?;
            }
        }
        if count_at.is_some_and(|at| at <= self.now()) {
            self.counts.push(0);
            for node in 0..NODES {
                self.deliver(node, glomers::LIST_TASKS.into());
            }
        }
        Ok(event)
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
}
