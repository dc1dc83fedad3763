//! Reruns a failed test in real time, to find out whether the failure was caused by the simulator or by the node.
//!
//! If a node crashes or stalls in simulation, Eddy checks whether the simulator is the cause. It runs the first three
//! seconds of the test, without faults if the node stalled, with two seeds in simulation, and once in real time. If
//! only the real-time run works, and a crash also occurs with more seeds, the assessment is inconclusive.
//! If a node hung and that short test decides nothing,
//! Eddy compares the whole test. A storm or a deadlock is always the nodes' doing, and gets no such check.
//! Of a swarm or another test that real time cannot repeat, Eddy compares the cluster and the load without faults.

use std::time::Duration;

use eddy_harness::analysis::ending::{Ending, Failure};
use eddy_harness::run::phases::Plan;

use super::execute::completed_by_harness;
use crate::check::{AbortCause, Verdict};
use crate::results::RunResult;
use crate::seed::Seed;
use crate::simulation::{Run, WarningKind};
use crate::spec::{RunPlan, TestConfig, TestSpec};

/// The time limit of the real-time check. The limit is short, because users have to wait for the check even when the
/// bug is in their own node. Most incompatibilities with the simulator show up immediately.
const TIME_LIMIT: Duration = Duration::from_secs(3);

/// The number of further seeds with which a program must crash before the simulator is suspected. A crash that needs an
/// unlucky timing, such as a split vote, can miss the real-time run by chance. Whatever its probability, it then
/// also hits all of these seeds in at most about 3% of the checks.
const CONFIRMING_SEEDS: u64 = 10;

/// Follows up on a simulated run that crashed or stalled, by running a short version of the same test in real time.
/// Returns an explanation for the user if that short test passes, and `None` otherwise.
///
/// A pass in real time proves little on its own, because the short test could simply miss a rare bug. So this function
/// first simulates the short test with two seeds, and starts the real-time run only if both simulated runs fail.
/// If a node hung and the short test decides nothing, the whole test is compared instead.
pub(crate) fn explain_simulation_only_failure(
    spec: &TestSpec,
    seed: Seed,
    result: &RunResult,
) -> Option<String> {
    let symptom = simulator_symptom(result)?;
    // In real time, a scaled test takes much longer or loads the machine much more.
    if spec.config.scales_timers() {
        return None;
    }
    spec.monitor.begin("comparing with real time");
    let spec = &comparable_test(spec);
    let mut short_test = shortened_test(spec);
    if has_stalled(result) {
        // A stall that needs a fault is the node's doing.
        short_test.config.nemesis = None;
        short_test.commands = None;
    }
    let has_hung = result.abort_cause() == Some(AbortCause::Hang);
    let next_seed = Seed(seed.0.wrapping_add(1));
    let passed_test = match compare_clocks(&short_test, &[seed, next_seed]) {
        ClockComparison::OnlySimulationFails => &short_test,
        // A thread that polls for a message stops virtual time, whenever it starts to poll. It may belong to an
        // election, before which the cluster serves nobody.
        ClockComparison::Undecided
            if has_hung
                && compare_clocks(spec, &[next_seed]) == ClockComparison::OnlySimulationFails =>
        {
            spec
        }
        ClockComparison::Undecided | ClockComparison::BothFail => return None,
    };
    let has_crashed = result.abort_cause().is_some() && !has_hung;
    let mut further_seeds = (1..=CONFIRMING_SEEDS).map(|step| Seed(next_seed.0.wrapping_add(step)));
    if has_crashed && !further_seeds.all(|seed| fails_in_simulation(passed_test, seed)) {
        return None;
    }
    let remark = if has_hung {
        "A thread that never waits stops a simulation, whereas in real time it only occupies a core."
    } else {
        "The cause may be the simulator, or a race that real time rarely shows."
    };
    Some(format!(
        "The run {symptom} in simulation, but a real-time check of {} s passed. {remark}",
        passed_test.settings.time_limit.as_secs()
    ))
}

/// Returns `aborts` or `stalls` if a simulated run failed in a way that the simulator can cause.
pub(crate) fn simulator_symptom(result: &RunResult) -> Option<&'static str> {
    // The nodes themselves cause a storm, and it takes seconds to simulate again.
    if result.warning(WarningKind::Storm).is_some() {
        None
    } else if result.abort_cause().is_some() {
        Some("aborts")
    } else if result.verdict().is_some() && has_stalled(result) {
        Some("stalls")
    } else {
        None
    }
}

fn has_stalled(result: &RunResult) -> bool {
    result.verdict() != Some(Verdict::Valid)
        && result.warning(WarningKind::SilentNode).is_some()
        // Nodes that wait for each other do so under any clock.
        && result.warning(WarningKind::Deadlock).is_none()
}

/// What running a test with both clocks has shown.
#[derive(PartialEq)]
enum ClockComparison {
    OnlySimulationFails,
    BothFail,
    /// The simulation does not fail with every seed, or the nodes answered in real time but did not serve yet.
    Undecided,
}

/// Simulates `test` with `seeds`. If all of those runs crash or stall, runs the first seed in real time.
fn compare_clocks(test: &TestSpec, seeds: &[Seed]) -> ClockComparison {
    if !seeds.iter().all(|&seed| fails_in_simulation(test, seed)) {
        return ClockComparison::Undecided;
    }
    let Some(run) = run_in_real_time(test, seeds[0]) else {
        return ClockComparison::Undecided;
    };
    // In real time, a handler in an endless loop leaves its request unanswered.
    if has_warning(&run, WarningKind::UnansweredRequest) || crashes_or_stalls(&run) {
        return ClockComparison::BothFail;
    }
    match run.ending() {
        Ending::Failed(Failure::Unserved(_)) | Ending::NotCounted(_) => match run.verdict() {
            // A short run may have too few operations for a verdict.
            Verdict::Unknown => ClockComparison::OnlySimulationFails,
            _ => ClockComparison::Undecided,
        },
        Ending::Passed(_) => ClockComparison::OnlySimulationFails,
        _ => ClockComparison::BothFail,
    }
}

fn fails_in_simulation(test: &TestSpec, seed: Seed) -> bool {
    test.simulate(seed).is_ok_and(|run| crashes_or_stalls(&run))
}

/// Runs `test` in real time. Returns `None` if the run cannot be performed.
fn run_in_real_time(test: &TestSpec, seed: Seed) -> Option<Run> {
    let plan = RunPlan::new(test, seed).ok()?;
    let runner_plan = Plan {
        // The recovery check of a stuck cluster would take much longer than the short test itself.
        checks_convergence: test.settings.time_limit > TIME_LIMIT,
        ..plan.runner_plan()
    };
    completed_by_harness(plan.run_in_memory(runner_plan, false).ok()?).ok()
}

/// Returns the test itself if it is the same with both clocks, and otherwise a plain test without faults.
fn comparable_test(spec: &TestSpec) -> TestSpec {
    let mut test = spec.clone();
    let config = &spec.config;
    let is_simulated_only = |name: &String| {
        spec.faults_for(&spec.settings)
            .find(name)
            .is_ok_and(|fault| fault.is_simulated_only)
    };
    if config.swarm
        || config.preempt
        || config.require_failover
        || config.shrunk.is_some()
        || spec.config.faults().iter().any(is_simulated_only)
    {
        test.commands = None;
        test.config = TestConfig {
            simulate: true,
            swarm: false,
            crashes: None,
            preempt: false,
            require_failover: false,
            shrunk: None,
            nemesis: None,
            ..test.config
        };
    }
    test
}

/// Returns a version of the test that lasts at most `TIME_LIMIT`.
fn shortened_test(spec: &TestSpec) -> TestSpec {
    let mut short_test = spec.clone();
    short_test.settings.time_limit = spec.settings.time_limit.min(TIME_LIMIT);
    let time_fraction = short_test
        .settings
        .time_limit
        .div_duration_f64(spec.settings.time_limit);
    short_test.message_limit = spec
        .message_limit
        .map(|limit| (time_fraction * limit as f64) as u64);
    short_test
}

fn crashes_or_stalls(run: &Run) -> bool {
    match run.abort_cause() {
        // A run with too many messages is aborted, but that does not count as a crash.
        Some(cause) => cause != AbortCause::Flood,
        None => has_warning(run, WarningKind::SilentNode),
    }
}

fn has_warning(run: &Run, kind: WarningKind) -> bool {
    run.warnings().iter().any(|warning| warning.kind == kind)
}
