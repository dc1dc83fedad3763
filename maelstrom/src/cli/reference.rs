//! Produces the reference results that ship with Eddy. Only the test that generates them calls this, because Eddy does
//! not contain our solutions.

use glomers::{Context, IntoNode};

use super::harness::{Seeding, Task};
use super::options::TestPlan;
use crate::Workbench;
use crate::simulation::{Load, Simulation};
use crate::suite::{Metrics, ReferenceRun, Suite, Trial, default_seeds};

/// Returns the official test of a challenge as the scorecard and the ranking run it.
fn official(challenge: &str) -> (Task, TestPlan) {
    let suite = Suite::named(challenge)
        .expect("the challenge exists")
        .remove(0);
    let mut task = Task::new(suite, "node".into());
    task.seeding = Seeding::Demanding;
    let plan = task
        .plan(&Workbench::new())
        .expect("the official options fit together");
    task.runs = default_seeds(&plan.settings);
    (task, plan)
}

/// Returns the seeds that the reference results have for a challenge, such as `3d`.
///
/// # Panics
///
/// If there is no such challenge.
pub fn reference_seeds(challenge: &str) -> Vec<u64> {
    let (task, plan) = official(challenge);
    task.seeds(&plan).map(|seed| seed.0).collect()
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
    let (_, plan) = official(challenge);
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
        seed: Some(seed),
        warnings: run.warnings().to_vec(),
        ..Trial::of(Ok(Metrics::read(&run.results().to_edn(), run.history())))
    })
}
