//! Measures the broadcast strategies in simulation, also under partitions and on other networks.
//!
//! `make frontier` prints these tables, which broadcast's DESIGN.md summarizes.

use std::io::{self, Write, stdout};

use broadcast::{Pace, Strategy};
use eddy_harness::check::Verdict;
use eddy_harness::check::set_full::SetAnalysis;
use eddy_harness::nemesis::{Fault, Partition};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::workload;
use glomers::{Context, IntoNode};

/// The number of seeds per measurement. The tables show the worst value over all seeds.
const SEED_COUNT: u64 = 5;

fn main() -> io::Result<()> {
    let mut out = stdout();
    writeln!(
        out,
        "| strategy | msgs/op | median ms | max ms | with partitions |"
    )?;
    writeln!(out, "|---|---|---|---|---|")?;
    let mut add_row = |name: &'static str, metrics: Metrics, partitioned: Metrics| {
        writeln!(
            out,
            "| {name} | {:.2} | {:.0} | {:.0} | {} |",
            metrics.msgs_per_op,
            metrics.median_ms,
            metrics.max_ms,
            partitioned.describe_cost_or_loss()
        )
    };
    let lesson_steps = [
        ("flood", Strategy::Flood),
        ("retry", Strategy::Retry),
        ("gossip", Strategy::Gossip),
        ("star", Strategy::Star),
        ("tree", Strategy::Tree),
        ("batches", Strategy::Batches),
        ("timed", Strategy::Timed),
    ];
    for (name, strategy) in lesson_steps {
        let (fault_free, partitioned) = measure_with_and_without_partitions(move |cx: &Context| {
            strategy.node(cx, Pace::BALANCED)
        });
        add_row(name, fault_free, partitioned)?;
    }
    let (fault_free, partitioned) = measure_with_and_without_partitions(|cx: &Context| {
        Strategy::Simple.node(cx, Pace::BALANCED)
    });
    add_row("simple", fault_free, partitioned)?;
    // `Pace` limits how long a node may delay values in order to batch them.
    let batching_presets = [
        ("frugal", Pace::FRUGAL),
        ("balanced", Pace::BALANCED),
        ("swift", Pace::Direct),
    ];
    for (name, pace) in batching_presets {
        let (fault_free, partitioned) = measure_with_and_without_partitions(move |cx: &Context| {
            Strategy::Hardened.node(cx, pace)
        });
        add_row(name, fault_free, partitioned)?;
    }

    writeln!(out, "\n| nodes | latency | msgs/op | median ms | max ms |")?;
    writeln!(out, "|---|---|---|---|---|")?;
    let constant_latency = |latency_ms| Latency::constant(ms(latency_ms));
    let exponential = Latency::exponential(ms(100));
    let latencies = [0, 10, 100, 1000].map(constant_latency).into_iter();
    let varied_latencies = latencies.chain([exponential]).map(|latency| (25, latency));
    let varied_sizes = [3, 5, 100].map(|node_count| (node_count, constant_latency(100)));
    for (node_count, latency) in varied_latencies.chain(varied_sizes) {
        let balanced = |cx: &Context| Strategy::Hardened.node(cx, Pace::BALANCED);
        let metrics = measure(balanced, node_count, latency, false);
        writeln!(
            out,
            "| {node_count} | {latency} | {:.2} | {:.0} | {:.0} |",
            metrics.msgs_per_op, metrics.median_ms, metrics.max_ms
        )?;
    }
    Ok(())
}

/// The combined results of several runs. The messages per operation and the latencies are the worst values of any run.
#[derive(Default)]
struct Metrics {
    msgs_per_op: f64,
    median_ms: f64,
    max_ms: f64,
    /// The number of lost values, summed over all runs.
    lost_count: usize,
}

impl Metrics {
    fn record(&mut self, run: &Run) {
        // A value's stable latency is the time from its broadcast until every read returns it.
        let latency_ms = |quantile| run.stable_latency(quantile).as_secs_f64() * 1e3;
        self.msgs_per_op = self.msgs_per_op.max(run.messages_per_op());
        self.median_ms = self.median_ms.max(latency_ms(0.5));
        self.max_ms = self.max_ms.max(latency_ms(1.0));
        let set_analysis = run.results().workload_as::<SetAnalysis>();
        self.lost_count += set_analysis
            .expect("broadcast uses the set checker")
            .lost
            .len();
    }

    fn describe_cost_or_loss(&self) -> String {
        match self.lost_count {
            0 => format!("{:.2} msgs/op", self.msgs_per_op),
            lost_count => format!("loses {} values per run", lost_count as u64 / SEED_COUNT),
        }
    }
}

/// Measures a strategy under the load of challenges 3d and 3e, first without faults and then with partitions.
fn measure_with_and_without_partitions<M: IntoNode + 'static>(
    make_node: impl Fn(&Context) -> M + Clone + 'static,
) -> (Metrics, Metrics) {
    let latency = Latency::constant(ms(100));
    let fault_free = measure(make_node.clone(), 25, latency, false);
    (fault_free, measure(make_node, 25, latency, true))
}

fn measure<M: IntoNode + 'static>(
    make_node: impl Fn(&Context) -> M + Clone + 'static,
    node_count: usize,
    latency: Latency,
    with_partitions: bool,
) -> Metrics {
    let mut metrics = Metrics::default();
    for seed in 0..SEED_COUNT {
        let mut simulation = Simulation::new(Seed(seed))
            .nodes(node_count, make_node.clone())
            .latency(latency);
        if with_partitions {
            simulation = simulation.nemesis(Partition::any().every(secs(5)));
        }
        let run = simulation.run(
            Load::of(workload::Broadcast)
                .rate(100.0)
                .time_limit(secs(20)),
        );
        assert!(run.failure().is_none(), "{:?}", run.failure());
        assert!(with_partitions || run.verdict() == Verdict::Valid);
        metrics.record(&run);
    }
    metrics
}
