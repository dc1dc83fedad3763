//! Compares the election strategies in simulation. Run it with `make election`.

mod cluster;

use std::io::{self, Write, stdout};
use std::time::Duration;

use eddy_harness::nemesis::Fault;
use eddy_harness::simulation::{Run, secs};

use cluster::{
    LeaderFault, LeaderNemesis, Strategy, analysis, cluster, load, messages_per_node_per_second,
};

/// The number of runs for each row of the table. Each run has its own seed.
const SEEDS: u64 = 20;

/// The name and the fault of each scenario. The fault is repeatedly turned on and off, with a mean of 3 s between
/// changes.
const SCENARIOS: [(&str, Option<LeaderFault>); 4] = [
    ("quiet", None),
    ("leader killed", Some(LeaderFault::Kill)),
    ("leader cut off", Some(LeaderFault::Isolate)),
    ("leader paused", Some(LeaderFault::Pause)),
];

const STRATEGIES: [(&str, Strategy); 4] = [
    ("bully", Strategy::Bully),
    ("first-live", Strategy::FirstLive),
    ("majority", Strategy::Majority),
    ("hardened", Strategy::Hardened),
];

/// The metrics in one row of the table. Each metric except `failovers` holds the worst value among the row's runs.
#[derive(Default)]
struct Metrics {
    /// The total time during which two nodes both claimed to be the leader.
    split_brain: Duration,
    /// The total time during which no node was known to be the leader.
    leaderless: Duration,
    /// The duration of every failover in every run.
    failovers: Vec<Duration>,
    /// Messages per node per second.
    message_rate: f64,
}

impl Metrics {
    fn record_run(&mut self, run: &Run, node_count: usize) {
        assert!(run.failure().is_none(), "{:?}", run.failure());
        let analysis = analysis(run);
        self.split_brain = self.split_brain.max(analysis.split_brain());
        self.leaderless = self.leaderless.max(analysis.leaderless());
        self.failovers.extend(analysis.failovers());
        self.message_rate = self
            .message_rate
            .max(messages_per_node_per_second(run, node_count));
    }

    fn format_failover_quantile(&mut self, quantile: f64) -> String {
        self.failovers.sort_unstable();
        let last_index = self.failovers.len().saturating_sub(1);
        let rank = (last_index as f64 * quantile).round() as usize;
        let time = self.failovers.get(rank);
        time.map_or("–".to_owned(), |time| format!("{:.0}", to_millis(*time)))
    }
}

fn to_millis(time: Duration) -> f64 {
    time.as_secs_f64() * 1000.0
}

fn main() -> io::Result<()> {
    let mut out = stdout();
    writeln!(
        out,
        "| nodes | | strategy | split brain ms | leaderless ms | failover ms, median | max | messages per node and second |\n\
         |---|---|---|---|---|---|---|---|"
    )?;
    for node_count in [3, 5, 9, 25] {
        for (scenario, fault) in SCENARIOS {
            for (name, strategy) in STRATEGIES {
                let mut metrics = Metrics::default();
                for seed in 0..SEEDS {
                    let (simulation, latest_claim) = cluster(seed.into(), strategy, node_count);
                    let simulation = match fault {
                        Some(fault) => simulation
                            .nemesis(LeaderNemesis::new(fault, &latest_claim).every(secs(3))),
                        None => simulation,
                    };
                    let load = load(node_count)
                        .time_limit(secs(30))
                        .fault_free_tail(secs(3));
                    metrics.record_run(&simulation.run(load), node_count);
                }
                let [median, max] =
                    [0.5, 1.0].map(|quantile| metrics.format_failover_quantile(quantile));
                writeln!(
                    out,
                    "| {node_count} | {scenario} | `{name}` | {:.0} | {:.0} | {median} | {max} | {:.2} |",
                    to_millis(metrics.split_brain),
                    to_millis(metrics.leaderless),
                    metrics.message_rate,
                )?;
            }
        }
    }
    Ok(())
}
