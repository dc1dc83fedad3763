//! Test clusters for each strategy, and faults that target the leader.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use eddy_bench::edn::Value;
use eddy_bench::nemesis::{Action, Fault, FaultContext, FaultRecord};
use eddy_bench::net::{EndpointId, FaultId, Latency};
use eddy_bench::seed::Seed;
use eddy_bench::simulation::{Load, Run, Simulation, ms, secs};
use eddy_bench::workload::{self, LeaderElectionAnalysis};
use glomers::{Context, Error, Node, Result};
use leader_election::{Clock, LeaderElection, Reply, Request, Timing};
use raft::Disks;

pub use leader_election::Strategy;

/// The one-way network latency.
pub const LATENCY: Duration = ms(10);

/// How long a disk takes to make a write durable.
pub const DISK_SYNC_LATENCY: Duration = ms(2);

/// The node that last claimed to lead, as seen by an observer outside the cluster.
#[derive(Clone, Default)]
pub struct LatestClaim(Rc<Cell<Option<usize>>>);

/// A node wrapper that updates a [`LatestClaim`] whenever the node tells a client that it is the leader.
pub struct ObservedNode {
    node: LeaderElection,
    claim: LatestClaim,
}

impl Node for ObservedNode {
    type Request = Request;
    type Reply = Option<Reply>;

    async fn handle(&self, request: Request, cx: &Context) -> Result<Option<Reply>> {
        let reply = self.node.handle(request, cx).await?;
        if let Some(Reply::LeaderOk { leader, .. }) = &reply
            && **leader == *cx.id()
        {
            self.claim.0.set(Some(node_index(cx)));
        }
        Ok(reply)
    }

    async fn background(&self, cx: &Context) {
        self.node.background(cx).await;
    }
}

fn node_index(cx: &Context) -> usize {
    let position = cx.nodes().iter().position(|node| **node == *cx.id());
    position.expect("a node is in the list")
}

/// Options for a cluster that runs the lease strategy.
#[derive(Clone)]
pub struct LeaseOptions {
    pub timing: Timing,
    pub disks: Disks,
    /// The rate of each node's monotonic clock. Unlisted nodes have rate 1.
    pub clock_rates: Vec<f64>,
}

impl Default for LeaseOptions {
    fn default() -> Self {
        Self {
            timing: Timing::default(),
            disks: Disks::new(DISK_SYNC_LATENCY),
            clock_rates: Vec::new(),
        }
    }
}

/// Returns a function that creates each node of a cluster.
pub fn node_factory(
    strategy: Strategy,
    options: LeaseOptions,
    claim: &LatestClaim,
) -> impl Fn(&Context) -> Result<ObservedNode> + Clone + use<> {
    let claim = claim.clone();
    move |cx: &Context| {
        let disk = || Ok(options.disks.open(cx.id(), &mut cx.rng()));
        let rate = options.clock_rates.get(node_index(cx)).copied();
        let clock = Clock::at_rate(rate.unwrap_or(1.0));
        let node = strategy.node(cx, disk, options.timing.clone(), clock)?;
        let claim = claim.clone();
        Ok::<_, Error>(ObservedNode { node, claim })
    }
}

/// Creates a cluster of `node_count` nodes with a network latency of [`LATENCY`].
pub fn cluster(seed: Seed, strategy: Strategy, node_count: usize) -> (Simulation, LatestClaim) {
    let claim = LatestClaim::default();
    let make_node = node_factory(strategy, LeaseOptions::default(), &claim);
    let simulation = Simulation::new(seed)
        .nodes(node_count, make_node)
        .latency(Latency::constant(LATENCY));
    (simulation, claim)
}

/// Returns a load of 20 requests per node per second for 20 s. The last 5 s have no faults.
pub fn load(node_count: usize) -> Load {
    Load::of(workload::LeaderElection)
        .rate(20.0 * node_count as f64)
        .time_limit(secs(20))
        .fault_free_tail(secs(5))
}

/// Returns the checker's analysis of a run.
pub fn analysis(run: &Run) -> &LeaderElectionAnalysis {
    let analysis = run.results().workload_as();
    analysis.expect("the workload is leader-election")
}

/// Returns the number of messages between nodes, per node per second.
pub fn messages_per_node_second(run: &Run, node_count: usize) -> f64 {
    run.journal().servers.sent as f64 / node_count as f64 / run.virtual_time().as_secs_f64()
}

/// A fault that can hit the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaderFault {
    Kill,
    Pause,
    /// Partitions the leader from all other nodes, in both directions.
    Cut,
}

/// A fault that hits the node that most recently claimed to lead.
pub struct LeaderNemesis {
    fault: LeaderFault,
    claim: LatestClaim,
    target: Option<usize>,
    partition_id: Option<FaultId>,
}

impl LeaderNemesis {
    pub fn new(fault: LeaderFault, claim: &LatestClaim) -> Self {
        Self {
            fault,
            claim: claim.clone(),
            target: None,
            partition_id: None,
        }
    }

    fn isolate(&mut self, node: usize, cx: &mut FaultContext<'_>) -> Value {
        let all_nodes = 0..cx.nodes.len();
        let senders = |receiver: usize| {
            if receiver == node {
                all_nodes.clone().filter(|&other| other != node).collect()
            } else {
                vec![node]
            }
        };
        let blocked_senders: Vec<(usize, Vec<usize>)> = all_nodes
            .clone()
            .map(|receiver| (receiver, senders(receiver)))
            .collect();
        let endpoint = |&node: &usize| EndpointId(node as u32);
        let links = blocked_senders
            .iter()
            .map(|(node, senders)| (endpoint(node), senders.iter().map(endpoint).collect()));
        self.partition_id = Some(cx.faults.borrow_mut().cut(links.collect()));
        let name = |node: &usize| Value::from(cx.nodes[*node].as_str());
        let blocked_names = blocked_senders
            .iter()
            .map(|(node, senders)| (name(node), Value::set(senders.iter().map(name))));
        Value::Vector(
            [
                Value::keyword("isolated"),
                Value::Map(blocked_names.collect()),
            ]
            .into(),
        )
    }
}

/// Returns a history value that maps a node to its new state, such as `{"n1" :killed}`.
fn node_state_value(cx: &FaultContext<'_>, node: Option<usize>, state: &str) -> Value {
    let name = |node: usize| Value::from(cx.nodes[node].as_str());
    let states = node.map(|node| (name(node), Value::keyword(state)));
    Value::Map(states.into_iter().collect())
}

impl Fault for LeaderNemesis {
    fn start(&mut self, cx: &mut FaultContext<'_>) -> FaultRecord {
        self.target = self.claim.0.get();
        let (f, result) = match (self.fault, self.target) {
            (LeaderFault::Kill, node) => {
                cx.actions.extend(node.map(Action::Kill));
                ("kill", node_state_value(cx, node, "killed"))
            }
            (LeaderFault::Pause, node) => {
                cx.actions.extend(node.map(Action::Pause));
                ("pause", node_state_value(cx, node, "paused"))
            }
            (LeaderFault::Cut, Some(node)) => ("start-partition", self.isolate(node, cx)),
            (LeaderFault::Cut, None) => ("start-partition", Value::Nil),
        };
        let request = Value::keyword("leader");
        FaultRecord { f, request, result }
    }

    fn stop(&mut self, cx: &mut FaultContext<'_>) -> FaultRecord {
        let node = self.target.take();
        let (f, result) = match self.fault {
            LeaderFault::Kill => {
                cx.actions.extend(node.map(Action::Restart));
                ("start", node_state_value(cx, node, "started"))
            }
            LeaderFault::Pause => {
                cx.actions.extend(node.map(Action::Resume));
                ("resume", node_state_value(cx, node, "resumed"))
            }
            LeaderFault::Cut => {
                if let Some(partition_id) = self.partition_id.take() {
                    cx.faults.borrow_mut().remove(partition_id);
                }
                ("stop-partition", Value::keyword("network-healed"))
            }
        };
        let request = Value::keyword("leader");
        FaultRecord { f, request, result }
    }

    fn name(&self) -> String {
        match self.fault {
            LeaderFault::Kill => "kill the leader",
            LeaderFault::Pause => "pause the leader",
            LeaderFault::Cut => "cut the leader off",
        }
        .to_owned()
    }
}
