//! Prints the metrics that `DESIGN.md` summarizes. For each scenario, the table shows how many messages the nodes
//! exchange and which anomalies the clients see.
#![allow(clippy::print_stdout, reason = "an example prints its results")]

use eddy_harness::check::txn::rw_register;
use eddy_harness::check::{Analysis as _, Verdict};
use eddy_harness::nemesis::{Fault, Partition};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::workload;
use glomers::Context;
use txn_rw_register::Strategy;

/// The parameters of a run.
struct Scenario {
    node_count: usize,
    /// The length of a replication round. Each node sends out its writes once per round.
    round_ms: u64,
    latency_ms: u64,
    has_partition: bool,
}

fn run(scenario: &Scenario) -> Run {
    let &Scenario {
        node_count,
        round_ms,
        latency_ms,
        has_partition,
    } = scenario;
    let mut simulation = Simulation::new(Seed(0))
        .nodes(node_count, move |cx: &Context| {
            Strategy::Hardened.node(cx, ms(round_ms))
        })
        .latency(Latency::constant(ms(latency_ms)));
    if has_partition {
        simulation = simulation.nemesis(Partition::halves().every(secs(10)));
    }
    let load = Load::of(workload::TxnRwRegister)
        .consistency_model("monotonic-atomic-view")
        .rate(1000.0)
        .concurrency(2 * node_count)
        .time_limit(secs(20));
    simulation.run(load)
}

fn main() {
    println!(
        "| nodes | latency | round | partition | msgs/op | ok | verdict | anomalies beyond it |"
    );
    println!("|---|---|---|---|---|---|---|---|");
    for (node_count, latency_ms) in [(2, 0), (5, 10)] {
        for round_ms in [20, 50, 100, 500] {
            for has_partition in [false, true] {
                let scenario = Scenario {
                    node_count,
                    round_ms,
                    latency_ms,
                    has_partition,
                };
                print_row(&scenario, &run(&scenario));
            }
        }
    }
}

/// Prints one row of the table. The verdict is for monotonic atomic view, the consistency model that the run tests. The
/// last column lists the anomalies that violate serializability, a stricter model.
fn print_row(scenario: &Scenario, run: &Run) {
    let serializable_analysis = rw_register::check(run.history(), &["serializable".to_owned()]);
    let anomalies: Vec<String> = serializable_analysis
        .anomalies()
        .into_iter()
        .map(|(name, count)| format!("{count} {name}"))
        .collect();
    let atomic_view_analysis =
        rw_register::check(run.history(), &["monotonic-atomic-view".to_owned()]);
    let verdict = match atomic_view_analysis.verdict() {
        Verdict::Valid => "valid",
        Verdict::Invalid => "invalid",
        Verdict::Unknown => "unknown",
    };
    println!(
        "| {} | {} ms | {} ms | {} | {:.3} | {} | {verdict} | {} |",
        scenario.node_count,
        scenario.latency_ms,
        scenario.round_ms,
        if scenario.has_partition { "yes" } else { "no" },
        run.messages_per_op(),
        run.ok_fraction(),
        anomalies.join(", "),
    );
}
