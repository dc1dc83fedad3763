//! Measures how many sampled schedules it takes to find each bug, for the table in `docs/simulation.md`.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicU64, Ordering};

use eddy_bench::nemesis::{Fault, Kill};
use eddy_bench::net::Latency;
use eddy_bench::simulation::explore::{Sampling, Scope, sample};
use eddy_bench::simulation::{Simulation, for_seeds, ms};

type Run = fn(Simulation, bool);

/// The bugs, each with the number of crashes that it needs.
const BUGS: [(&str, Run, usize); 4] = [
    ("reads do not write back", super::register::run, 0),
    ("a promise is forgotten", super::paxos::run, 1),
    ("Figure 8", super::figure_8::run, 0),
    ("commit rule", super::commit_rule::run, 0),
];

/// The number of runs after which a search gives up.
const RUNS_MAX: u64 = 40_000;

/// Formats the mean number of runs needed to find a bug, given that `failed` of `runs` runs failed.
fn mean_runs_to_failure(failed: u64, runs: u64) -> String {
    match failed {
        0 => format!("> {runs}"),
        failed => format!("{:.0}", runs as f64 / failed as f64),
    }
}

fn fails(run: Run, simulation: Simulation) -> bool {
    catch_unwind(AssertUnwindSafe(|| run(simulation, true))).is_err()
}

/// Samples schedules through random latencies, as a swarm does.
fn from_latencies(run: Run, crashes: usize, configure: fn(Simulation) -> Simulation) -> String {
    let failed = AtomicU64::new(0);
    let total = for_seeds(RUNS_MAX, |seed| {
        let simulation = configure(Simulation::new(seed).latency(Latency::exponential(ms(50))));
        let simulation = match crashes {
            0 => simulation,
            _ => simulation.nemesis(Kill::one().every_for(ms(300), ms(5))),
        };
        failed.fetch_add(u64::from(fails(run, simulation)), Ordering::Relaxed);
    });
    mean_runs_to_failure(failed.into_inner(), total.runs)
}

fn from_schedules(run: Run, crashes: usize, sampling: Sampling) -> String {
    let failed = AtomicU64::new(0);
    let scope = Scope::new().crashes(crashes);
    let explored = sample(&scope, sampling, RUNS_MAX, |order| {
        failed.fetch_add(u64::from(fails(run, order.simulation())), Ordering::Relaxed);
    });
    mean_runs_to_failure(failed.into_inner(), explored.runs)
}

/// Prints a table, and asserts nothing.
#[test]
#[ignore = "a measurement that takes minutes"]
#[expect(clippy::print_stdout, reason = "the table is the result")]
fn runs_needed_for_each_bug() {
    println!("| | pump | latencies | uniform | partial order | priorities |");
    println!("|---|---|---|---|---|---|");
    for (name, run, crashes) in BUGS {
        let columns = [
            from_latencies(run, crashes, |simulation| simulation),
            from_latencies(run, crashes, Simulation::reordering),
            from_schedules(run, crashes, Sampling::Uniform),
            from_schedules(run, crashes, Sampling::PartialOrder),
            from_schedules(run, crashes, Sampling::Priorities),
        ];
        println!("| {name} | {} |", columns.join(" | "));
    }
}
