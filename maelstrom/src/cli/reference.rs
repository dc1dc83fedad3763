//! Produces the reference results that ship with Eddy. Only the test that generates them calls this, because Eddy does
//! not contain our solutions.

use glomers::{Context, IntoNode};

use super::harness::Task;
use super::options::TestPlan;
use crate::Workbench;
use crate::simulation::{Load, Simulation};
use crate::suite::{Metrics, ReferenceRun, Suite, Trial, default_seeds};

fn plan(challenge: &str) -> TestPlan {
    let suite = Suite::named(challenge)
        .expect("the challenge exists")
        .remove(0);
    let plan = Task::new(suite, "node".into()).plan(&Workbench::new());
    plan.expect("the official options fit together")
}

/// Returns the number of seeds that the reference results have for a challenge, such as `3d`.
///
/// # Panics
///
/// If there is no such challenge.
pub fn reference_seeds(challenge: &str) -> u64 {
    default_seeds(&plan(challenge).settings)
}

/// Simulates the official test of a challenge on Rust nodes, inside this process. Unlike a simulation of the compiled
/// program, this gives the same result with every compiler, C library and operating system.
///
/// # Panics
///
/// If there is no such challenge, or a node crashes.
pub fn reference_run<M: IntoNode + 'static>(
    challenge: &str,
    seed: u64,
    make: impl Fn(&Context) -> M + Clone + 'static,
) -> ReferenceRun {
    let plan = plan(challenge);
    let settings = &plan.settings;
    let mut load = Load::of_any(plan.workload.clone())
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
        .nodes(settings.nodes.len(), make)
        .latency(plan.latency);
    for name in plan.options.faults() {
        let fault = plan.faults.find(&name).expect("the plan has its faults");
        simulation = simulation.nemesis(fault.schedule(plan.options.nemesis_interval));
    }
    let run = simulation.run_once(load);
    assert!(run.failure().is_none(), "{:?}", run.failure());
    ReferenceRun::of(&Trial {
        warnings: run.warnings().to_vec(),
        ..Trial::of(Ok(Metrics::read(&run.results().to_edn(), run.history())))
    })
}
