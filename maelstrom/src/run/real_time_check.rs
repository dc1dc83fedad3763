//! Reruns a failed test in real time, to find out whether the failure was caused by the simulator or by the node.

use std::sync::Arc;
use std::time::Duration;

use eddy_harness::host::TooManyMessages;
use eddy_harness::phases::Storm;

use crate::check::Verdict;
use crate::results::{RunResult, RunTermination};
use crate::seed::Seed;
use crate::simulation::{Run, WarningKind};
use crate::spec::{RunPlan, TestSpec};

/// The time limit of the real-time check. The limit is short, because users have to wait for the check even when the
/// bug is in their own node. A short test is enough, because an incompatibility with the simulator shows up
/// immediately.
const TIME_LIMIT: Duration = Duration::from_secs(3);

/// Follows up on a simulated run that crashed or stalled, by running a short version of the same test in real time.
/// Returns an explanation for the user if that short test passes, and `None` otherwise.
///
/// A pass in real time proves little on its own, because the short test could simply miss a rare bug. So this function
/// first simulates the short test with two seeds, and starts the real-time run only if both simulated runs fail.
pub fn explain_simulation_only_failure(
    spec: &TestSpec,
    seed: Seed,
    result: &RunResult,
) -> Option<String> {
    let has_stalled = result.verdict() != Some(Verdict::Valid)
        && result.warning(WarningKind::SilentNode).is_some()
        // Nodes that wait for each other do so under any clock.
        && result.warning(WarningKind::Deadlock).is_none();
    let symptom = match result.termination {
        // A storm is the nodes' doing, and takes seconds to simulate again.
        _ if result.warning(WarningKind::Storm).is_some() => return None,
        RunTermination::Aborted => "aborts",
        RunTermination::Checked(_) if has_stalled => "stalls",
        _ => return None,
    };
    let mut short_test = shortened_test(spec)?;
    if has_stalled {
        // A stall that needs a fault is the node's doing.
        (short_test.config.nemesis, short_test.commands) = (None, None);
    }
    let fails_in_simulation = |seed| {
        short_test
            .simulate(seed)
            .is_ok_and(|run| crashes_or_stalls(&run))
    };
    if ![seed, Seed(seed.0.wrapping_add(1))]
        .into_iter()
        .all(fails_in_simulation)
    {
        return None;
    }
    let plan = RunPlan::new(&short_test, seed).ok()?;
    let run = plan
        .run_in_real_time(plan.replay_plan(), Arc::default())
        .ok()?;
    let has_bug = run
        .warnings()
        .iter()
        .any(|warning| warning.kind.proves_bug());
    (!crashes_or_stalls(&run) && run.verdict() != Verdict::Invalid && !has_bug).then(|| {
        format!(
            "The run {symptom} in simulation, but a real-time check of {} s passed, so the simulator may be the cause.",
            short_test.settings.time_limit.as_secs()
        )
    })
}

/// Returns a version of the test that lasts at most `TIME_LIMIT`, or `None` if the test cannot run in real time.
fn shortened_test(spec: &TestSpec) -> Option<TestSpec> {
    let config = &spec.config;
    let is_simulated_only = |name: &String| {
        spec.faults
            .find(name)
            .is_ok_and(|fault| fault.is_simulated_only)
    };
    if config.swarm
        || config.preempt
        || config.require_failover
        || config.shrunk.is_some()
        || spec.config.faults().iter().any(is_simulated_only)
    {
        return None;
    }
    let mut short_test = spec.clone();
    short_test.settings.time_limit = spec.settings.time_limit.min(TIME_LIMIT);
    let time_fraction = short_test
        .settings
        .time_limit
        .div_duration_f64(spec.settings.time_limit);
    short_test.message_limit = spec
        .message_limit
        .map(|limit| (time_fraction * limit as f64) as u64);
    Some(short_test)
}

fn crashes_or_stalls(run: &Run) -> bool {
    match run.failure() {
        // A run with too many messages is aborted, but that does not count as a crash.
        Some(failure) => !failure.is::<TooManyMessages>() && !failure.is::<Storm>(),
        None => run
            .warnings()
            .iter()
            .any(|warning| warning.kind == WarningKind::SilentNode),
    }
}
