//! Simulates each load-balancing policy, and prints a table of the results. Run it with `make jobs`.

#[allow(dead_code, reason = "the table does not use `Scenario::Pause`")]
mod cluster;

use std::io::{self, Write, stdout};

use clap::Parser;
use jobs::Strategy;

use cluster::{POLICIES, Scenario, analysis, cluster, load};

const SCENARIOS: [Scenario; 5] = [
    Scenario::Equal,
    Scenario::Unequal,
    Scenario::Slow,
    Scenario::Kill,
    Scenario::Partition,
];

/// The loads to measure, as fractions of the cluster's capacity.
const UTILIZATIONS: [f64; 3] = [0.3, 0.7, 0.9];

/// Compares the load-balancing policies.
#[derive(Parser)]
struct Arguments {
    /// The number of seeds. The table shows each metric's worst value over all seeds.
    #[arg(long, default_value_t = 20)]
    seeds: u64,

    /// The scenarios to run, such as `Kill`; all by default.
    #[arg(long = "scenario", value_name = "SCENARIO")]
    scenarios: Vec<String>,

    /// The policies to compare; all by default.
    #[arg(value_enum)]
    policies: Vec<Strategy>,
}

/// The worst value of each metric over several runs.
#[derive(Default)]
struct WorstMetrics {
    /// The 99th percentile of the *slowdown*. A job's slowdown is its response time divided by its service time.
    ///
    /// Scenarios with kills or partitions count only the jobs that got a reply. If unanswered jobs counted too, they
    /// would dominate the tail under every policy.
    p99: f64,
    /// `p99` divided by the p99 that an ideal preemptive scheduler achieves without faults.
    ratio_to_ideal: f64,
    /// `p99` divided by the p99 that the best non-preemptive central scheduler achieves without faults.
    ratio_to_central: f64,
    unanswered_jobs: f64,
    /// The number of runs that did not pass the checker. This is a total, not a worst value.
    invalid_runs: usize,
}

fn measure(policy: Strategy, scenario: Scenario, utilization: f64, seeds: u64) -> WorstMetrics {
    let mut worst = WorstMetrics::default();
    for seed in 0..seeds {
        let run = cluster(seed.into(), policy, scenario).run(load(scenario, utilization));
        assert!(run.failure().is_none(), "{:?}", run.failure());
        let analysis = analysis(&run);
        let p99 = match scenario {
            Scenario::Kill | Scenario::Partition => analysis.answered_slowdown(0.99),
            _ => analysis.slowdown(0.99),
        };
        let p99 = p99.unwrap_or(f64::INFINITY);
        let ratio = |reference_p99: Option<f64>| {
            reference_p99.map_or(f64::INFINITY, |reference_p99| p99 / reference_p99)
        };
        worst.p99 = worst.p99.max(p99);
        worst.ratio_to_ideal = worst
            .ratio_to_ideal
            .max(ratio(analysis.ideal_slowdown(0.99)));
        worst.ratio_to_central = worst
            .ratio_to_central
            .max(ratio(analysis.central_slowdown()));
        worst.unanswered_jobs = worst.unanswered_jobs.max(analysis.unanswered() as f64);
        worst.invalid_runs += usize::from(run.verdict() != eddy_harness::check::Verdict::Valid);
    }
    worst
}

fn main() -> io::Result<()> {
    let mut arguments = Arguments::parse();
    if arguments.policies.is_empty() {
        arguments.policies = POLICIES.to_vec();
    }
    let mut out = stdout();
    let load_headings = UTILIZATIONS.map(|utilization| format!(" {:.0} % |", utilization * 100.0));
    writeln!(
        out,
        "| | policy |{} unanswered | invalid runs |",
        load_headings.concat()
    )?;
    writeln!(out, "|---|---|---|---|---|---|---|")?;
    let names = &arguments.scenarios;
    let is_selected =
        |scenario: &Scenario| names.is_empty() || names.contains(&format!("{scenario:?}"));
    for scenario in SCENARIOS.into_iter().filter(is_selected) {
        for &policy in &arguments.policies {
            write!(out, "| {scenario:?} | {policy:?} |")?;
            let mut invalid_runs = 0;
            let mut unanswered_jobs = 0.0_f64;
            for utilization in UTILIZATIONS {
                let worst = measure(policy, scenario, utilization, arguments.seeds);
                write!(
                    out,
                    " {:.2} ({:.2}, {:.2}) |",
                    worst.p99, worst.ratio_to_ideal, worst.ratio_to_central
                )?;
                out.flush()?;
                invalid_runs += worst.invalid_runs;
                unanswered_jobs = unanswered_jobs.max(worst.unanswered_jobs);
            }
            writeln!(out, " {unanswered_jobs} | {invalid_runs} |")?;
        }
    }
    Ok(())
}
