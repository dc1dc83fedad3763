//! Helpers for the tests: a simulated cluster that can run any election strategy, and faults that target the leader.

// `Strategy::node` hides a node's type, but `ObservedNode` has to look at its replies.
#[path = "../../src/programs/mod.rs"]
#[allow(unreachable_pub, reason = "a step is also the starter's library")]
mod programs;

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use eddy_harness::edn::Value;
use eddy_harness::nemesis::{Action, Fault, FaultContext, FaultRecord};
use eddy_harness::net::{EndpointId, FaultId, Latency};
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::workload::{self, LeaderElectionAnalysis};
use glomers::{AnyNode, Context, Disks, Node, Result};
use leader_election::{Clock, Lease, Timing};
use serde_json::json;

use self::programs::{step1_first_live, step2_bully, step3_majority};
pub(crate) use leader_election::Strategy;

/// The one-way network latency.
pub(crate) const LATENCY: Duration = ms(10);

/// How long a disk takes to make a write durable.
const DISK_SYNC_LATENCY: Duration = ms(2);

/// The index of the node that most recently claimed to be the leader. All nodes and faults of a test share this value.
#[derive(Clone, Default)]
pub(crate) struct LatestClaim(Rc<Cell<Option<usize>>>);

impl LatestClaim {
    fn observe(&self, node: impl Node) -> AnyNode {
        let claim = self.clone();
        AnyNode::new(ObservedNode { node, claim })
    }
}

/// Wraps a node, and updates a [`LatestClaim`] whenever the node names itself as the leader in a reply to a client.
struct ObservedNode<N> {
    node: N,
    claim: LatestClaim,
}

impl<N: Node> Node for ObservedNode<N> {
    type Request = N::Request;
    type Reply = N::Reply;

    async fn handle(&self, request: N::Request, cx: &Context) -> Result<N::Reply> {
        let reply = self.node.handle(request, cx).await?;
        if json!(reply)["leader"] == cx.id() {
            self.claim.0.set(Some(node_index(cx)));
        }
        Ok(reply)
    }

    async fn background(&self, cx: &Context) {
        self.node.background(cx).await;
    }
}

pub(crate) fn node_index(cx: &Context) -> usize {
    cx.index_of(cx.id()).expect("a node is in the list")
}

/// Options for a cluster that runs the lease strategy.
#[derive(Clone)]
pub(crate) struct LeaseOptions {
    pub timing: Timing,
    pub disks: Disks,
    /// The speed of each node's monotonic clock relative to simulated time, by node index. The default is 1.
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

/// Returns a function that creates each node of a cluster. The simple solution has its own in `simple.rs`.
pub(crate) fn node_factory(
    strategy: Strategy,
    options: LeaseOptions,
    claim: &LatestClaim,
) -> impl Fn(&Context) -> Result<AnyNode> + Clone + use<> {
    let claim = claim.clone();
    move |cx: &Context| {
        Ok(match strategy {
            Strategy::FirstLive => claim.observe(step1_first_live::MyNode::new(cx)),
            Strategy::Bully => claim.observe(step2_bully::MyNode::new(cx)),
            Strategy::Majority => claim.observe(step3_majority::MyNode::new(cx)),
            Strategy::Hardened => {
                cx.set_disk(options.disks.open(cx.id(), &mut cx.rng()));
                let rate = options.clock_rates.get(node_index(cx)).copied();
                let clock = Clock::at_rate(rate.unwrap_or(1.0));
                claim.observe(Lease::new(cx, None, options.timing.clone(), clock)?)
            }
            _ => panic!("{strategy:?} is not supported"),
        })
    }
}

/// Creates a cluster of `node_count` nodes with a network latency of [`LATENCY`].
pub(crate) fn cluster(
    seed: Seed,
    strategy: Strategy,
    node_count: usize,
) -> (Simulation, LatestClaim) {
    let claim = LatestClaim::default();
    let make_node = node_factory(strategy, LeaseOptions::default(), &claim);
    let simulation = Simulation::new(seed)
        .nodes(node_count, make_node)
        .latency(Latency::constant(LATENCY));
    (simulation, claim)
}

/// Returns a client load of 20 requests per second per node. The load lasts 20 s, and the last 5 s have no faults.
pub(crate) fn load(node_count: usize) -> Load {
    Load::of(workload::LeaderElection)
        .rate(20.0 * node_count as f64)
        .time_limit(secs(20))
        .fault_free_tail(secs(5))
}

/// Returns the checker's analysis of a run.
pub(crate) fn analysis(run: &Run) -> &LeaderElectionAnalysis {
    let analysis = run.results().workload_as();
    analysis.expect("the workload is leader-election")
}

/// Returns the rate of messages between nodes, in messages per second per node.
pub(crate) fn messages_per_node_per_second(run: &Run, node_count: usize) -> f64 {
    run.journal().servers.sent as f64 / node_count as f64 / run.virtual_time().as_secs_f64()
}

/// What a `LeaderNemesis` does to the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LeaderFault {
    Kill,
    Pause,
    /// Partitions the leader from all other nodes, in both directions.
    Isolate,
}

/// Injects a fault into the node that most recently claimed to be the leader.
pub(crate) struct LeaderNemesis {
    fault: LeaderFault,
    claim: LatestClaim,
    /// The index of the affected node, while the fault is active.
    target: Option<usize>,
    partition_id: Option<FaultId>,
}

impl LeaderNemesis {
    pub(crate) fn new(fault: LeaderFault, claim: &LatestClaim) -> Self {
        Self {
            fault,
            claim: claim.clone(),
            target: None,
            partition_id: None,
        }
    }

    /// Cuts all links to and from `node`. Returns a description of the partition for the history, which maps each
    /// receiver to its blocked senders.
    fn isolate(&mut self, node: usize, cx: &mut FaultContext<'_>) -> Value {
        let all_nodes = 0..cx.nodes.len();
        let senders_to_block = |receiver: usize| {
            if receiver == node {
                all_nodes.clone().filter(|&other| other != node).collect()
            } else {
                vec![node]
            }
        };
        let blocked_senders: Vec<(usize, Vec<usize>)> = all_nodes
            .clone()
            .map(|receiver| (receiver, senders_to_block(receiver)))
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

/// Returns a map such as `{"n1" :killed}`, which records a node's new state in the history. The map is empty if `node`
/// is `None`.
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
            (LeaderFault::Isolate, Some(node)) => ("start-partition", self.isolate(node, cx)),
            (LeaderFault::Isolate, None) => ("start-partition", Value::Nil),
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
            LeaderFault::Isolate => {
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
            LeaderFault::Isolate => "cut the leader off",
        }
        .to_owned()
    }
}
