//! Produces the reference results that ship with Eddy, which are the metrics of this project's own solutions. Eddy
//! cannot compute them itself, because the solutions are not linked into it. Only the test that generates those results
//! uses this module.

use std::path::Path;

use eddy_bench::host::{NodeFactory, SimulatedHost};
use glomers::{Context, IntoNode};

use super::job::Job;
use super::{RunPreferences, Task};
use crate::Workbench;
use crate::results::{Bench, Metrics, ReferenceRun, RunResult};
use crate::seed::Seed;
use crate::simulation::Run;
use crate::spec::RunPlan;
use crate::suite::Suite;

/// Returns the simulated job for the official test of a challenge, as every command would run it.
fn official_job(challenge: &str) -> Job {
    let suite = Suite::named(challenge)
        .expect("the challenge exists")
        .remove(0);
    let workbench = Workbench::new();
    Task::new(suite, Path::new("node"), &workbench)
        .and_then(|task| {
            Job::new(
                &task,
                Bench::Simulated,
                &RunPreferences::default(),
                &workbench,
            )
        })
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
    let run_plan = RunPlan::new(&spec, Seed(seed)).expect("the official options fit together");
    let host = SimulatedHost::new(
        NodeFactory::new(make_node),
        &spec.settings.nodes,
        Seed(seed),
    )
    .expect("a runtime without I/O can be built");
    let run = Run::perform(run_plan.runner_plan(), host, run_plan.summary());
    assert!(run.failure().is_none(), "{:?}", run.failure());
    ReferenceRun::from_result(&RunResult {
        seed: Some(seed),
        warnings: run.warnings().to_vec(),
        ..RunResult::from_metrics(Metrics::read(&run.results().to_edn(), run.history()))
    })
}
