//! `eddy live --simulate`: runs any program as an interactive cluster in virtual time.

use std::time::Duration;

use anyhow::{Error, Result};

use super::used_values::{added_requests, require_first_use};
use crate::live::{RunParameters, RunRequest, serve_simulation};
use crate::run::perform_run;
use crate::seed::Seed;
use crate::simulation::Reduction;
use crate::spec::{ENDLESS_TIME_LIMIT, Reporting, RunPlan, TestSpec};
use crate::steering::Schedule;
use eddy_harness::cluster::host::Interrupts;
use eddy_supervised_host::SupervisedHost;

/// JavaScript's `Number.MAX_SAFE_INTEGER`.
const JS_SAFE_INTEGER_MAX: u64 = (1 << f64::MANTISSA_DIGITS) - 1;

/// Shows the cluster in a browser until the user presses Ctrl-C. The user can issue commands, for example to inject a
/// fault. After each command, the browser requests a new simulated run that includes all commands so far. After Ctrl-C,
/// this function replays the last run, stores its results, and returns its exit code.
pub(super) fn run(spec: &TestSpec, reporting: &Reporting, port: u16) -> Result<u8> {
    SupervisedHost::check_available()?;
    let interrupts = Interrupts::watch()?;
    let options = &spec.config;
    let seed = options.first_seed();
    // The test's own schedule may send a value twice on purpose.
    let first_commands = schedule_text(spec.commands.clone().unwrap_or_default());
    let first_request = RunRequest {
        commands: first_commands.clone(),
        // Omit the seed if it is too large for a JavaScript number. The run still uses that seed, because `seed_of`
        // (below) falls back to it when a request has none.
        seed: (seed.0 <= JS_SAFE_INTEGER_MAX).then_some(seed.0),
        seconds: options
            .time_limit
            .filter(|limit| *limit != ENDLESS_TIME_LIMIT.as_secs()),
    };
    let seed_of = |parameters: &RunParameters| parameters.seed.map_or(seed, Seed);
    let (last_parameters, _) = serve_simulation(
        &spec.workload,
        &spec.settings,
        port,
        first_request,
        |parameters| {
            // The page shows only the history, so it need not wait for the recovery check.
            let spec = spec_with_parameters(spec, parameters);
            let run_plan = RunPlan::new(&spec, seed_of(parameters)).map_err(Error::msg)?;
            let run = run_plan.simulate(run_plan.replay_plan())?;
            let commands = schedule_text(parameters.commands.clone());
            let requests = added_requests(&commands, &first_commands);
            require_first_use(&spec.workload, &requests, run.history())?;
            Ok(run)
        },
    )?;
    // The Ctrl-C that ended the live session must not also interrupt the final run.
    interrupts.mark_handled();
    let finished_run = perform_run(
        &spec_with_parameters(spec, &last_parameters),
        seed_of(&last_parameters),
        reporting.verbosity(),
    )?;
    Ok(super::conclude(&finished_run, reporting))
}

fn schedule_text(schedule: Schedule) -> String {
    // A `Reduction` selects the parts of a run that remain after shrinking, and the default one keeps everything.
    let commands = Reduction::default().kept_commands(schedule);
    commands
        .iter()
        .map(|command| command.to_line() + "\n")
        .collect()
}

/// Returns a copy of `spec` that has the commands and the time limit from the browser's request.
fn spec_with_parameters(spec: &TestSpec, parameters: &RunParameters) -> TestSpec {
    let mut new_spec = spec.clone();
    new_spec.commands = Some(parameters.commands.clone());
    new_spec.config.schedule = None;
    new_spec.settings.time_limit = Duration::from_secs(parameters.seconds);
    new_spec
}
