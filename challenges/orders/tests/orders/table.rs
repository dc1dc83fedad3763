//! Compares the replication strategies of the `orders` challenge in simulation. Run it with `make orders`. An optional
//! argument selects the scenarios whose names contain it.

mod cluster;

use std::collections::BTreeMap;
use std::io::{self, Write, stdout};
use std::time::Duration;

use eddy_harness::check::Analysis;
use eddy_harness::nemesis::{Fault, Kill, Partition, Schedule, Target};
use eddy_harness::simulation::{Run, ms, secs};
use eddy_harness::workload::OrdersAnalysis;
use orders::Options;

use cluster::{Strategy, cluster_with_size, load};

/// Number of runs for each combination of scenario and strategy.
const RUN_COUNT: u64 = 20;

const STRATEGIES: [(&str, Strategy); 7] = [
    ("one-node", Strategy::OneNode),
    ("primary", Strategy::Primary),
    ("bully", Strategy::Bully),
    ("ring", Strategy::Ring),
    ("one-log", Strategy::OneLog),
    ("parts", Strategy::Parts),
    ("hardened", Strategy::Hardened),
];

/// How long clients generate load in each run.
const DURATION: Duration = secs(20);

/// A cluster and the faults to inject into it.
struct Scenario {
    name: &'static str,
    nodes: usize,
    /// Number of *spares*. A spare initially stores no data, and can replace a dead node. The spares are the last nodes
    /// in the node list. Only the `hardened` strategy supports spares, and the other strategies treat them as ordinary
    /// nodes.
    spares: usize,
    faults: fn() -> Vec<Schedule>,
}

const SCENARIOS: [Scenario; 5] = [
    Scenario::with_five_nodes("quiet", Vec::new),
    Scenario::with_five_nodes("partitions", || vec![Partition::halves().every(secs(3))]),
    Scenario::with_five_nodes("one node dead", || {
        vec![Kill::one().between(secs(3), secs(17))]
    }),
    Scenario::with_five_nodes("kills and restarts", || vec![Kill::one().every(secs(2))]),
    Scenario {
        name: "two of seven nodes dead for good",
        nodes: 7,
        spares: 2,
        faults: || {
            // "For good" means until the clients stop generating load. The nodes must restart after that, because the
            // final reads query every node.
            let kill = |node, time| Kill::of(Target::Node(node)).between(time, DURATION);
            vec![kill(0, secs(3)), kill(1, secs(10))]
        },
    },
];

impl Scenario {
    const fn with_five_nodes(name: &'static str, faults: fn() -> Vec<Schedule>) -> Self {
        Self {
            name,
            nodes: 5,
            spares: 0,
            faults,
        }
    }

    fn run(&self, seed: u64, strategy: Strategy) -> Run {
        let options = Options {
            spares: self.spares,
            replace_after: (self.spares > 0).then_some(secs(2)),
            ..Options::default()
        };
        let mut simulation = cluster_with_size(self.nodes, seed, strategy, options);
        for fault in (self.faults)() {
            simulation = simulation.nemesis(fault);
        }
        let load = load().rate(200.0).concurrency(50).time_limit(DURATION);
        simulation.run(match self.spares {
            0 => load,
            // Omit the usual fault-free period at the end, which would restart the killed nodes early.
            _ => load.fault_free_tail(secs(0)),
        })
    }
}

/// The metrics of one strategy in one scenario.
#[derive(Default)]
struct Metrics {
    /// Number of orders that got a successful reply, summed over all runs.
    orders: usize,
    /// The fraction of operations that succeeded, averaged over all runs.
    ok_fraction: f64,
    latencies: Vec<Duration>,
    /// Number of runs with each kind of anomaly.
    anomalies: BTreeMap<String, u64>,
}

impl Metrics {
    fn record_run(&mut self, run: &Run) {
        assert!(run.failure().is_none(), "{:?}", run.failure());
        self.ok_fraction += run.ok_fraction() / RUN_COUNT as f64;
        for (invocation, completion) in run.history().pairs() {
            if invocation.f == "order"
                && let Some(completion) =
                    completion.filter(|op| op.kind == eddy_harness::history::Kind::Ok)
            {
                self.orders += 1;
                self.latencies.push(completion.time - invocation.time);
            }
        }
        let analysis: Option<&OrdersAnalysis> = run.results().workload_as();
        for finding in analysis.expect("the workload is orders").findings() {
            *self.anomalies.entry(finding.anomaly).or_default() += 1;
        }
    }

    fn latency_ms(&mut self, quantile: f64) -> u128 {
        self.latencies.sort_unstable();
        let last = self.latencies.len().saturating_sub(1);
        let rank = (last as f64 * quantile).round() as usize;
        self.latencies
            .get(rank)
            .copied()
            .unwrap_or(ms(0))
            .as_millis()
    }

    fn anomaly_summary(&self) -> String {
        let describe = |(kind, runs): (&String, &u64)| format!("{kind} {runs}");
        if self.anomalies.is_empty() {
            "–".to_owned()
        } else {
            Vec::from_iter(self.anomalies.iter().map(describe)).join(", ")
        }
    }
}

fn main() -> io::Result<()> {
    let mut out = stdout();
    writeln!(
        out,
        "| | strategy | orders a second | median ms | 99 % ms | ok | anomalies, and in how many of {RUN_COUNT} runs |\n\
         |---|---|---|---|---|---|---|"
    )?;
    let name_filter = std::env::args().nth(1).unwrap_or_default();
    for scenario in SCENARIOS
        .iter()
        .filter(|scenario| scenario.name.contains(&name_filter))
    {
        for (name, strategy) in STRATEGIES {
            let mut metrics = Metrics::default();
            for seed in 0..RUN_COUNT {
                metrics.record_run(&scenario.run(seed, strategy));
            }
            let [median, p99] = [0.5, 0.99].map(|quantile| metrics.latency_ms(quantile));
            let rate = metrics.orders as f64 / RUN_COUNT as f64 / DURATION.as_secs_f64();
            writeln!(
                out,
                "| {} | `{name}` | {rate:.0} | {median} | {p99} | {:.3} | {} |",
                scenario.name,
                metrics.ok_fraction,
                metrics.anomaly_summary(),
            )?;
        }
    }
    Ok(())
}
