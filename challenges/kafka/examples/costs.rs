//! Prints the simulation results that DESIGN.md summarizes. They show how the replica count and the batching budget
//! affect message counts and latencies. The *batching budget* is the longest time that a node may delay a `send`
//! request in order to batch it with other requests. A second table shows the traffic of an idle cluster.
#![allow(clippy::print_stdout, reason = "an example prints its results")]

use std::time::Duration;

use eddy_harness::check::log::LogAnalysis;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::workload;
use glomers::Context;
use kafka::Settings;

/// The number of seeds that each result is averaged over.
const SEEDS: u64 = 5;

/// The duration of each run. The Fly.io Kafka challenges use the same duration.
const TIME_LIMIT: Duration = secs(20);

/// Runs a simulation with the load of the Fly.io challenges: 1,000 operations per second, and two clients per node.
fn run(nodes: usize, settings: Settings, seed: u64) -> Run {
    let load = Load::of(workload::Kafka).rate(1000.0);
    let run = Simulation::new(Seed(seed))
        .nodes(nodes, move |cx: &Context| {
            kafka::Strategy::Hardened.node(cx, settings)
        })
        .run(load.concurrency(2 * nodes).time_limit(TIME_LIMIT));
    run.assert_valid();
    run
}

/// Returns the largest lag of any poll. A poll's lag is the age of the oldest message that the poll missed.
fn worst_lag(run: &Run) -> Duration {
    let analysis = run.results().workload_as::<LogAnalysis>();
    analysis
        .expect("the workload is kafka")
        .worst_realtime_lag()
}

/// Prints one table row, with each metric averaged over all seeds.
fn print_row(nodes: usize, replicas: usize, budget: Duration) {
    let settings = Settings {
        replicas: Some(replicas),
        budget,
        ..Settings::default()
    };
    let runs: Vec<Run> = (0..SEEDS).map(|seed| run(nodes, settings, seed)).collect();
    let mean = |metric: &dyn Fn(&Run) -> f64| runs.iter().map(metric).sum::<f64>() / SEEDS as f64;
    let mean_ms =
        |latency: &dyn Fn(&Run) -> Duration| mean(&|run| latency(run).as_secs_f64() * 1e3);
    println!(
        "| {nodes} | {replicas} | {} ms | {:.2} | {:.0} | {:.1} ms | {:.1} ms | {:.1} ms | {:.0} ms |",
        budget.as_millis(),
        mean(&Run::messages_per_op),
        mean(&|run| run.operations() as f64 / TIME_LIMIT.as_secs_f64()),
        mean_ms(&|run| run.latency_of("send", 0.5)),
        mean_ms(&|run| run.latency_of("send", 0.99)),
        mean_ms(&|run| run.latency_of("poll", 0.99)),
        mean_ms(&worst_lag),
    );
}

/// Returns how many messages per second the nodes of a cluster without requests send. The difference between a long and
/// a short run leaves out the messages of the start and of the final polls.
fn idle_traffic(nodes: usize) -> f64 {
    let message_count = |time_limit| {
        let run = Simulation::new(Seed(0))
            .nodes(nodes, |cx: &Context| {
                kafka::Strategy::Hardened.node(cx, Settings::default())
            })
            .run(Load::of(workload::Kafka).rate(0.0).time_limit(time_limit));
        run.journal().servers.sent as f64
    };
    (message_count(2 * TIME_LIMIT) - message_count(TIME_LIMIT)) / TIME_LIMIT.as_secs_f64()
}

fn main() {
    println!(
        "| nodes | replicas | budget | msgs/op | op/s | send p50 | send p99 | poll p99 | worst lag |"
    );
    println!("|---|---|---|---|---|---|---|---|---|");
    for budget_ms in 3..=7 {
        print_row(2, 2, ms(budget_ms));
    }
    let budget = Settings::default().budget;
    for (nodes, replicas) in [(1, 1), (2, 2), (2, 1), (3, 3), (3, 1), (5, 3), (5, 1)] {
        print_row(nodes, replicas, budget);
    }
    println!("\n| nodes | idle messages per second |");
    println!("|---|---|");
    for nodes in [2, 3, 5, 25] {
        println!("| {nodes} | {:.0} |", idle_traffic(nodes));
    }
}
