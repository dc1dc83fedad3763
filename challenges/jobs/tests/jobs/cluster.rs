//! Simulated clusters and fault scenarios for testing the load-balancing policies.

use std::time::Duration;

use eddy_harness::nemesis::{Fault, Kill, Partition, Pause, Schedule, Target};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, secs};
use eddy_harness::workload::{self, JobsAnalysis, Settings, Slow};
use glomers::Context;
use jobs::Strategy;

/// The number of nodes in a cluster.
pub(crate) const NODES: usize = 5;

/// The one-way latency between two nodes in a data center.
pub(crate) const LATENCY: Duration = Duration::from_micros(500);

/// The capacities and faults of a cluster. A node's capacity is its number of *slots*. Each slot runs one job at a
/// time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scenario {
    /// Every node has two slots. There are no faults.
    Equal,
    /// Even-numbered nodes have one slot, and odd-numbered nodes have four. There are no faults.
    Unequal,
    /// Every node has two slots. One node at a time is slowed down by a factor of five.
    Slow,
    /// Every node has two slots. One node at a time is killed.
    Kill,
    /// Every node has two slots. The network is repeatedly partitioned.
    Partition,
    /// Every node has two slots. A minority of the nodes is repeatedly paused.
    Pause,
}

impl Scenario {
    /// Returns the value for `--capacities`: the nodes' slot counts, separated by commas. The list is repeated until
    /// every node has a count.
    fn capacities(self) -> &'static str {
        match self {
            Scenario::Unequal => "1,4",
            _ => "2",
        }
    }

    fn fault(self) -> Option<Schedule> {
        match self {
            Scenario::Equal | Scenario::Unequal => None,
            Scenario::Slow => {
                let nodes = (0..NODES).map(|node| format!("n{node}")).collect();
                let mut settings = Settings::new(&workload::Jobs, nodes);
                settings.options.set("capacities", self.capacities());
                Some(Slow::new(&settings).every(secs(3)))
            }
            Scenario::Kill => Some(Kill::of(Target::One).every(secs(3))),
            Scenario::Partition => Some(Partition::any().every(secs(3))),
            Scenario::Pause => Some(Pause::of(Target::Minority).every(secs(3))),
        }
    }
}

/// The strategies that run the hardened balancer, each with its own policy.
pub(crate) const POLICIES: [Strategy; 7] = [
    Strategy::Random,
    Strategy::RoundRobin,
    Strategy::WeightedRoundRobin,
    Strategy::LeastConnections,
    Strategy::LeastResponseTime,
    Strategy::TwoChoices,
    Strategy::Hardened,
];

/// Returns a cluster whose nodes use `policy`. The scenario determines which faults are injected.
pub(crate) fn cluster(seed: Seed, policy: Strategy, scenario: Scenario) -> Simulation {
    let simulation = Simulation::new(seed)
        .nodes(NODES, move |cx: &Context| policy.node(cx))
        .latency(Latency::constant(LATENCY));
    match scenario.fault() {
        Some(fault) => simulation.nemesis(fault),
        None => simulation,
    }
}

/// Returns 20 s of client traffic. No faults occur in the last 4 s. `utilization` is the fraction of the cluster's
/// capacity that the jobs need.
pub(crate) fn load(scenario: Scenario, utilization: f64) -> Load {
    Load::of(workload::Jobs)
        .option("load", utilization)
        .option("capacities", scenario.capacities())
        .time_limit(secs(20))
        .fault_free_tail(secs(4))
}

/// Returns the verdict and the metrics of a run.
pub(crate) fn analysis(run: &Run) -> &JobsAnalysis {
    let analysis = run.results().workload_as();
    analysis.expect("the run uses the `jobs` workload")
}
