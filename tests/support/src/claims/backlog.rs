//! Checks that a backlog of requests does not make the nodes grow. The measure of memory is the number of pending
//! tasks, which includes waiting handlers. Stored data is not counted, because most solutions keep all of it.

use std::time::Duration;

use anyhow::Result;
use eddy_harness::cluster::host::{Event, Host, NodeFactory, SimulatedHost};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Simulation, ms, secs};
use eddy_harness::steering::Command;

use super::challenge::with_options;
use super::{Challenge, MAX_LATENCY, cut, node_names, schedule};

const NODES: usize = 3;

/// When the partition begins.
const CUT_AT: Duration = ms(1500);

/// When tasks are counted: twice while the partition lasts, and once when all work is done.
const COUNT_AT: [Duration; 3] = [secs(5), secs(14), secs(45)];

/// When the partition ends, and no client sends any more.
const HEALS_AT: Duration = secs(15);

/// An idle node has its background task, and may have a call to each peer in progress.
const MAX_IDLE_TASKS: usize = NODES * NODES;

pub fn tasks_do_not_pile_up_after_a_burst(challenge: &Challenge) {
    let mut load = challenge.light_load().rate(100.0).concurrency(100 * NODES);
    if let Some(loads) = challenge.queue_loads {
        load = with_options(load, loads.excessive);
    }
    let [early, late] = count_tasks(challenge, load, 0, 2 * CUT_AT);
    let counts = format!("{} has {early} and then {late} tasks", challenge.name);
    assert!(late <= early + MAX_IDLE_TASKS, "tasks pile up: {counts}");
    if challenge.queue_loads.is_some() {
        assert!(late > MAX_IDLE_TASKS, "there was no backlog: {counts}");
    }
}

pub fn tasks_pile_up_only_where_stated_while_clients_keep_sending(challenge: &Challenge) {
    // Each node is cut off in turn, so that one of the runs hits the leader, if there is one.
    let counts: Vec<[usize; 2]> = (0..NODES)
        .map(|node| {
            count_tasks(
                challenge,
                challenge.light_load().concurrency(10 * NODES),
                node,
                HEALS_AT,
            )
        })
        .collect();
    assert_eq!(
        counts
            .iter()
            .any(|[early, late]| *late > early + 2 * MAX_IDLE_TASKS),
        challenge.grows_in_a_partition,
        "{} has these tasks early and late in each partition: {counts:?}",
        challenge.name
    );
}

/// Cuts off one node, and returns the cluster's tasks early and late in the partition. Clients send requests until
/// `load_ends_at`. Panics if tasks are left over in the end.
fn count_tasks(
    challenge: &Challenge,
    load: Load,
    isolated: usize,
    load_ends_at: Duration,
) -> [usize; 2] {
    let seed = Seed(0);
    let mut nodes = node_names(NODES);
    let factory = NodeFactory::new(challenge.step("simple").node_factory());
    let mut host = CountingHost {
        host: SimulatedHost::new(factory, &nodes, seed).expect("the host starts"),
        counts: Vec::new(),
    };
    nodes.swap(0, isolated);
    Simulation::new(seed)
        .node_count(NODES)
        .latency(Latency::constant(MAX_LATENCY))
        .commands(schedule(vec![
            (CUT_AT, cut(&nodes[..1], &nodes[1..], false)),
            (load_ends_at, Command::Traffic { rate: 0.0 }),
            (HEALS_AT, Command::Heal),
        ]))
        .note(challenge.name)
        .run_on(&mut host, load.time_limit(COUNT_AT[2] + secs(1)))
        .assert_safe();
    let [early, late, idle] = host.counts.try_into().expect("the run outlasts the counts");
    assert!(
        idle <= MAX_IDLE_TASKS,
        "{} has {idle} tasks left over",
        challenge.name
    );
    [early, late]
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
