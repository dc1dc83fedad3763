//! Produces the reference results that ship with Eddy. The solutions are not linked into Eddy, so this module is used
//! only by the test that generates those results.

use std::path::Path;

use glomers::{Context, IntoNode};

use super::job::Job;
use super::{Request, Task};
use crate::Workbench;
use crate::results::{Bench, Metrics, ReferenceRun, RunResult};
use crate::simulation::{Load, Simulation};
use crate::suite::Suite;

/// Returns the simulated job for the official test of a challenge, as every command would run it.
fn official_job(challenge: &str) -> Job {
    let suite = Suite::named(challenge)
        .expect("the challenge exists")
        .remove(0);
    let workbench = Workbench::new();
    Task::new(suite, Path::new("node"), &workbench)
        .and_then(|task| Job::new(&task, Bench::Simulated, &Request::default(), &workbench))
        .expect("the official options fit together")
}

/// Returns the seeds of the reference results for a challenge, such as `3d`.
///
/// # Panics
///
/// Panics if there is no such challenge.
pub fn reference_seeds(challenge: &str) -> Vec<u64> {
    official_job(challenge).seeds().map(|seed| seed.0).collect()
}

/// Simulates the official test of a challenge on Rust nodes, inside this process. Unlike a simulation of the compiled
/// program, this gives the same result with every compiler, C library and operating system.
///
/// # Panics
///
/// Panics if there is no such challenge, or if a node crashes.
pub fn reference_run<M: IntoNode + 'static>(
    challenge: &str,
    seed: u64,
    make_node: impl Fn(&Context) -> M + Clone + 'static,
) -> ReferenceRun {
    let spec = official_job(challenge).spec;
    let settings = &spec.settings;
    let mut load = Load::of_any(spec.workload.clone())
        .rate(settings.rate)
        .time_limit(settings.time_limit)
        .concurrency(settings.concurrency);
    for (name, value) in settings.options.iter() {
        load = load.option(name, value);
    }
    if let Some(availability) = settings.availability {
        load = load.availability(availability);
    }
    let mut simulation = Simulation::new(seed)
        .nodes(settings.nodes.len(), make_node)
        .latency(spec.latency)
        .check_convergence();
    for name in spec.config.faults() {
        let fault = spec.faults.find(&name).expect("the test has its faults");
        simulation = simulation.nemesis(fault.schedule(spec.config.nemesis_interval()));
    }
    let run = simulation.run_once(load);
    assert!(run.failure().is_none(), "{:?}", run.failure());
    ReferenceRun::of(&RunResult {
        seed: Some(seed),
        warnings: run.warnings().to_vec(),
        ..RunResult::checked(Metrics::read(&run.results().to_edn(), run.history()))
    })
}
