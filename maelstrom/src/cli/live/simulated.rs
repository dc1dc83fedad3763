//! `eddy live --simulate`: runs any program as an interactive cluster in virtual time.

use std::time::Duration;

use anyhow::{Error, Result};

use super::used_values::{added_requests, find_reuse, require_distinct, without_request};
use crate::live::{RunParameters, RunRequest, ShownRun, serve_simulation};
use crate::run::perform_run;
use crate::seed::Seed;
use crate::simulation::Reduction;
use crate::spec::{ENDLESS_TIME_LIMIT, Reporting, RunPlan, TestSpec};
use crate::steering::Schedule;
use eddy_harness::cluster::host::Interrupts;
use eddy_harness::run::observer::{Event, Observer};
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
    let mut previous_commands = first_commands.clone();
    let (last_parameters, _) = serve_simulation(
        &spec.workload,
        &spec.settings,
        port,
        first_request,
        |parameters| {
            let requested_commands = schedule_text(parameters.commands.clone());
            let new_requests = added_requests(&requested_commands, &previous_commands);
            let mut commands = requested_commands.clone();
            let mut omitted = Vec::new();
            loop {
                let requests = added_requests(&commands, &first_commands);
                require_distinct(&spec.workload, &requests)?;
                let shown = simulate(&spec_with_parameters(spec, parameters), seed_of(parameters))?;
                let Some(reuse) = find_reuse(&spec.workload, &requests, shown.run.history()) else {
                    previous_commands = requested_commands;
                    return Ok(ShownRun { omitted, ..shown });
                };
                let request = (reuse.node.clone(), reuse.body.clone());
                anyhow::ensure!(!new_requests.contains(&request), reuse.reason);
                // With another seed or other commands, the load may reach the value of an accepted request first.
                commands = without_request(&commands, &request);
                parameters.commands =
                    Schedule::parse(&commands, &spec.settings.nodes).map_err(Error::msg)?;
                omitted.push(reuse);
            }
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

fn simulate(spec: &TestSpec, seed: Seed) -> Result<ShownRun> {
    let run_plan = RunPlan::new(spec, seed).map_err(Error::msg)?;
    let mut crashed = CrashedNode(None);
    // The page shows only the history, so it need not wait for the recovery check.
    let run = run_plan.simulate_observed(run_plan.replay_plan(), &mut crashed)?;
    Ok(ShownRun {
        run,
        crashed: crashed.0.map(|node| spec.settings.nodes[node].clone()),
        omitted: Vec::new(),
    })
}

/// The index of the node that has exited by itself, which aborts a simulated run.
struct CrashedNode(Option<usize>);

impl Observer for CrashedNode {
    fn observe(&mut self, event: Event<'_>) {
        if let Event::NodeExited { node, .. } = event {
            self.0.get_or_insert(node);
        }
    }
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
