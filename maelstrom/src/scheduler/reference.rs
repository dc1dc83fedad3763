//! Produces the *reference results*, which are the metrics of this project's own solutions. Eddy includes these results
//! so that users can compare their own solutions with them.
//!
//! The solutions are not linked into the `eddy` binary, so the binary cannot compute these results. A test computes
//! them instead, and that test is the only user of this module.
//!
//! A simulation of the compiled programs has the same requests and faults, but slightly different timing. Message
//! counts are usually close. Latencies can differ much more in a test without network latency: kafka's
//! `compare-and-set` waits only after a conflict, and the timing decides how many conflicts it has.

use std::path::Path;

use eddy_harness::host::{NodeFactory, SimulatedHost, TimerScale};
use glomers::{Context, IntoNode};

use super::{Job, Task};
use crate::Workbench;
use crate::results::{Metrics, ReferenceRun, RunResult};
use crate::run::ScaledHost;
use crate::seed::Seed;
use crate::simulation::Run;
use crate::spec::RunPlan;
use crate::suite::Suite;

/// Returns a job (a test with its list of seeds) that simulates a built-in suite. The job has the same
/// settings that Eddy's commands use by default for a user's program.
fn default_job(challenge: &str) -> Job {
    let suite = Suite::named(challenge)
        .expect("the challenge exists")
        .remove(0)
        .adapt_to_program(&[]);
    Task::new(suite, Path::new("node"), &Workbench::new())
        .and_then(|task| Job::simulated(&task))
        .expect("the official options fit together")
}

/// Returns the seeds that the reference results use for `challenge`, which is a name such as `3d` or `lin-kv`.
///
/// # Panics
///
/// Panics if there is no such challenge.
pub fn reference_seeds(challenge: &str) -> Vec<u64> {
    default_job(challenge).seeds().map(|seed| seed.0).collect()
}

/// Simulates a built-in suite, with the nodes' timers scaled by `scale`.
///
/// The nodes are created by `make_node` and run inside this process, not as separate binaries. The result of simulating
/// a separate binary can depend on the compiler, the C library and the operating system, but this result does not.
///
/// # Panics
///
/// Panics if there is no such challenge, or if a node crashes.
pub fn reference_run<M: IntoNode + 'static>(
    challenge: &str,
    seed: u64,
    scale: TimerScale,
    make_node: impl Fn(&Context) -> M + Clone + 'static,
) -> ReferenceRun {
    let spec = default_job(challenge).spec;
    let run_plan = RunPlan::new(&spec, Seed(seed)).expect("the official options fit together");
    let inner = SimulatedHost::new(
        NodeFactory::new(make_node),
        &spec.settings.nodes,
        Seed(seed),
    )
    .expect("a runtime without I/O can be built");
    let host = ScaledHost { inner, scale };
    let run = Run::perform(run_plan.runner_plan(), host, run_plan.summary());
    assert!(run.failure().is_none(), "{:?}", run.failure());
    ReferenceRun::from_result(
        &RunResult {
            seed: Some(seed),
            warnings: run.warnings().to_vec(),
            ..RunResult::from_metrics(Metrics::read(&run.results().to_edn(), run.history()))
        }
        .with_bytes(|| Some(run.message_table())),
        !spec.config.faults().is_empty(),
    )
}
