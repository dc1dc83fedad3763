//! Decides which test harness runs each task. A *task* is a test suite together with the program under test.
//!
//! A [`Harness`] value identifies one of the three harnesses: Eddy in simulation (`Harness::Simulated`), Eddy in real time
//! (`Harness::Eddy`), or Maelstrom (`Harness::Maelstrom`).

use anyhow::{Context, Result, bail};
use eddy_harness::cluster::host::Cancellation;
use eddy_harness::tools::text::counted;
use eddy_supervised_host::{CannotSimulate, SupervisedHost};

use super::Task;
use super::job::Job;
use super::maelstrom::{self, DataDir, Maelstrom, Origin};
use crate::Workbench;
use crate::exit::usage_error;
use crate::results::Harness;

/// How an `eddy` subcommand wants its tasks to be run.
#[derive(Clone, Debug, Default)]
pub(crate) struct RunPreferences {
    /// The harnesses given with `--bench`. If the list is empty, [`HarnessChoice::choose`] picks a harness.
    pub benches: Vec<Harness>,
    /// The maximum number of concurrent runs, if the user set one.
    pub max_concurrent_runs: Option<u64>,
    /// Whether the subcommand favors thoroughness over speed.
    ///
    /// If this is true and the user has set up Maelstrom, Maelstrom is the default harness. If this is false, Eddy
    /// saves time by aborting any simulated run that far exceeds the challenge's message limit.
    pub may_take_minutes: bool,
    /// Whether to hide the progress, and the announcement of the first failure.
    pub is_quiet: bool,
    /// Whether the subcommand prints each job's result as soon as the job ends.
    pub prints_each_result: bool,
}

/// The harnesses that were chosen for a set of tasks, with everything that is needed to run those tasks.
pub(crate) struct HarnessChoice {
    /// A message that says which harness was chosen and why.
    pub announcement: String,
    /// The jobs to run. A *job* is one task on one harness. The results are returned in the same order as the jobs.
    pub jobs: Vec<Job>,
    pub(super) maelstrom: Option<Maelstrom>,
    pub(super) preferences: RunPreferences,
    pub(super) cancellation: Cancellation,
}

impl HarnessChoice {
    /// Chooses the harness for each task. An explicit choice by the user takes priority. Otherwise, Maelstrom is chosen
    /// if it is set up and `preferences.may_take_minutes` is true. In the remaining cases, Eddy runs the tasks in
    /// simulation, or in real time if the machine does not support simulation.
    ///
    /// # Errors
    ///
    /// Returns a usage error if the requested harness cannot run here or does not support an option.
    pub(crate) fn choose(
        tasks: &[Task],
        preferences: RunPreferences,
        workbench: &Workbench,
    ) -> Result<HarnessChoice> {
        let benches = requested_benches(tasks, &preferences).map_err(usage_error)?;
        let mut choice = if benches.is_empty() {
            HarnessChoice::from_defaults(tasks, preferences, workbench)
        } else {
            HarnessChoice::from_requested_benches(&benches, tasks, preferences, workbench)
        }
        .map_err(usage_error)?;
        Job::tag_runs(&mut choice.jobs);
        let needs_data_dir_note = |job: &Job| {
            job.bench == Harness::Maelstrom
                && job.skip_reason.is_none()
                && !job.suite.is_final_or_simple_solution
                && DataDir::is_needed(&job.spec.config)
        };
        if choice.jobs.iter().any(needs_data_dir_note) {
            choice.announcement += &format!("\n{}", DataDir::NOTE);
        }
        Ok(choice)
    }

    fn from_requested_benches(
        benches: &[Harness],
        tasks: &[Task],
        preferences: RunPreferences,
        workbench: &Workbench,
    ) -> Result<HarnessChoice> {
        if benches.contains(&Harness::Simulated) {
            SupervisedHost::check_available()?;
        }
        let maelstrom = if benches.contains(&Harness::Maelstrom) {
            Some(require_maelstrom(tasks)?)
        } else {
            None
        };
        let mut jobs = Vec::new();
        for task in tasks {
            for &bench in benches {
                jobs.push(Job::new(task, bench, &preferences, workbench)?);
            }
        }
        Ok(HarnessChoice {
            announcement: announce_request(tasks, &preferences),
            maelstrom,
            jobs,
            cancellation: workbench.session.cancellation.clone(),
            preferences,
        })
    }

    /// Chooses the default harness for each task. This is used when the user has not requested a harness.
    fn from_defaults(
        tasks: &[Task],
        preferences: RunPreferences,
        workbench: &Workbench,
    ) -> Result<HarnessChoice> {
        let default = default_harness(tasks, &preferences)?;
        let simulation_check = SupervisedHost::check_available();
        let fallback = if simulation_check.is_ok() {
            Harness::Simulated
        } else {
            Harness::Eddy
        };
        let (announcement, maelstrom) = match default {
            DefaultHarness::Maelstrom(maelstrom) => {
                (announce_maelstrom(&maelstrom, tasks), Some(maelstrom))
            }
            DefaultHarness::Eddy { reason } => {
                (announce_eddy(reason.as_deref(), simulation_check), None)
            }
        };
        let build_job = |task| {
            let uses_maelstrom = maelstrom.is_some() && unsupported_reason(task).is_none();
            let bench = if uses_maelstrom {
                Harness::Maelstrom
            } else {
                fallback
            };
            Job::new(task, bench, &preferences, workbench)
        };
        Ok(HarnessChoice {
            announcement,
            jobs: tasks.iter().map(build_job).collect::<Result<_>>()?,
            maelstrom,
            cancellation: workbench.session.cancellation.clone(),
            preferences,
        })
    }

    /// Calls [`Job::vary_replay`] for each job.
    ///
    /// # Errors
    ///
    /// Returns an error if a search is canceled.
    pub(crate) fn vary_replays(&mut self) -> Result<()> {
        self.jobs
            .iter_mut()
            .try_for_each(|job| job.vary_replay(&self.preferences))
    }

    /// Returns a warning for each option that all of the jobs ignore.
    pub(crate) fn ineffective_options(&self) -> Vec<String> {
        self.jobs
            .iter()
            .map(|job| job.spec.ineffective_options())
            .reduce(|mut common, next| {
                common.retain(|problem| next.contains(problem));
                common
            })
            .unwrap_or_default()
    }
}

/// Returns the harnesses that the user requested. The user can request a harness explicitly with `--bench`, or
/// implicitly with an option that works only in simulation.
fn requested_benches(tasks: &[Task], preferences: &RunPreferences) -> Result<Vec<Harness>> {
    if !tasks.iter().any(|task| task.config.is_simulated()) {
        return Ok(preferences.benches.clone());
    }
    if let Some(other) = preferences
        .benches
        .iter()
        .find(|bench| **bench != Harness::Simulated)
    {
        bail!(
            "--bench {} runs in real time, but another option asks for simulation",
            other.name()
        );
    }
    Ok(vec![Harness::Simulated])
}

/// Returns the message for a harness that the user has named, or that an option needs.
fn announce_request(tasks: &[Task], preferences: &RunPreferences) -> String {
    let phrases: Vec<&str> = preferences
        .benches
        .iter()
        .map(|bench| bench.phrase())
        .collect();
    if !phrases.is_empty() {
        return format!("Running {}, as requested.", phrases.join(" and "));
    }
    let is_requested = |task: &Task| task.config.simulate && !task.suite_has("--simulate");
    match tasks.iter().find_map(simulation_reason) {
        Some(reason) if !tasks.iter().any(is_requested) => {
            format!("Running {}, because {reason}.", Harness::Simulated.phrase())
        }
        _ => format!("Running {}, as requested.", Harness::Simulated.phrase()),
    }
}

/// Names an option with which the task runs only in simulation, if it has one.
fn simulation_reason(task: &Task) -> Option<String> {
    let option = task.config.simulation_option()?;
    Some(if task.suite_has(option) {
        format!("the test {} has {option}", task.suite.name)
    } else {
        format!("{option} needs it")
    })
}

/// The harness that runs the tasks if the user has not requested one.
enum DefaultHarness {
    Maelstrom(Maelstrom),
    Eddy {
        /// Why Maelstrom is not used, or `None` for a command that never prefers Maelstrom.
        reason: Option<String>,
    },
}

/// Chooses between Maelstrom and Eddy. Fails if the user's configured Maelstrom cannot run.
fn default_harness(tasks: &[Task], preferences: &RunPreferences) -> Result<DefaultHarness> {
    let prefer_eddy = |reason: &str| {
        Ok(DefaultHarness::Eddy {
            reason: Some(reason.to_owned()),
        })
    };
    if !preferences.may_take_minutes {
        return Ok(DefaultHarness::Eddy { reason: None });
    }
    if tasks.iter().any(|task| task.config.crashes.is_some()) {
        return prefer_eddy("only Eddy has --crashes");
    }
    if tasks.iter().any(|task| task.config.swarm) {
        return prefer_eddy("only Eddy has --swarm");
    }
    if tasks.iter().any(|task| task.config.seeds.is_some()) {
        return prefer_eddy("only Eddy has --seeds");
    }
    let Some(maelstrom) = Maelstrom::find()? else {
        return prefer_eddy(
            "Maelstrom is not installed here (set MAELSTROM, or run `make maelstrom` in a clone)",
        );
    };
    // Do not default to Maelstrom just because it is on the PATH. The user may have installed it for another project,
    // and Maelstrom takes minutes where Eddy takes seconds.
    if maelstrom.origin == Origin::Path {
        return prefer_eddy(
            "the Maelstrom on the PATH runs only with BENCH=maelstrom or --bench maelstrom",
        );
    }
    if maelstrom.origin == Origin::BesideEddy {
        return prefer_eddy(
            "outside its clone, the installed Maelstrom runs only with --bench maelstrom",
        );
    }
    // Collecting into an `Option` yields `Some` only if every task is unsupported by Maelstrom.
    let reasons: Option<Vec<String>> = tasks.iter().map(unsupported_reason).collect();
    if let Some([reason, ..]) = reasons.as_deref() {
        return prefer_eddy(reason);
    }
    match maelstrom.check_tools(workloads(tasks)) {
        Ok(()) => Ok(DefaultHarness::Maelstrom(maelstrom)),
        Err(missing_tools) if maelstrom.origin == Origin::EnvVar => Err(missing_tools.to_error()),
        Err(missing_tools) => prefer_eddy(&missing_tools.description()),
    }
}

/// Returns the message that tells the user why Eddy was chosen by default, and why it runs in real time if it does.
fn announce_eddy(
    why_not_maelstrom: Option<&str>,
    simulation_check: Result<(), CannotSimulate>,
) -> String {
    let Err(error) = simulation_check else {
        let reason = why_not_maelstrom
            .unwrap_or("it is fast and replays exactly (--bench eddy runs in real time)");
        return format!("Running {}, because {reason}.", Harness::Simulated.phrase());
    };
    let real_time = format!(
        "Running {}, because {}. {}",
        Harness::Eddy.phrase(),
        error.cause(),
        CannotSimulate::container_advice()
    );
    match why_not_maelstrom {
        Some(reason) => format!("{real_time}\nEddy runs the tests, because {reason}."),
        None => real_time,
    }
}

/// Returns the message that tells the user why Maelstrom was chosen by default.
fn announce_maelstrom(maelstrom: &Maelstrom, tasks: &[Task]) -> String {
    let cause = if maelstrom.origin == Origin::EnvVar {
        "MAELSTROM names it"
    } else {
        "`make maelstrom` installed it"
    };
    match tasks.iter().filter_map(unsupported_reason).count() {
        0 => format!("Running on Maelstrom, because {cause}."),
        count => format!(
            "Running on Maelstrom, because {cause}. Eddy runs {} that Maelstrom cannot.",
            counted(count, "test")
        ),
    }
}

/// Finds Maelstrom, and checks that the external tools for the tasks' workloads are installed. If anything is missing,
/// the error explains how to install it.
fn require_maelstrom(tasks: &[Task]) -> Result<Maelstrom> {
    // Installing Maelstrom would not help with this option.
    if tasks.iter().any(|task| task.config.timer_scale.is_some()) {
        bail!("Maelstrom has no --timer-scale: use --bench simulated or --bench eddy");
    }
    let maelstrom = Maelstrom::find()?.with_context(|| {
        format!(
            "there is no Maelstrom: none is installed here, and none is on the PATH. {}",
            maelstrom::INSTALL_ADVICE
        )
    })?;
    maelstrom
        .check_tools(workloads(tasks))
        .map_err(|missing_tools| missing_tools.to_error())?;
    Ok(maelstrom)
}

fn workloads(tasks: &[Task]) -> impl Iterator<Item = &str> {
    tasks.iter().map(|task| task.config.workload())
}

/// Returns why a task does not run on Maelstrom by default, or `None` if it does. A newer Maelstrom's faults are used
/// only on request, because it takes seconds to ask for them.
fn unsupported_reason(task: &Task) -> Option<String> {
    maelstrom::unsupported_feature(&task.config, maelstrom::is_released_fault)
        .map(|reason| format!("the released {reason}"))
        .or_else(|| maelstrom::unsupported_option(&task.config))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::spec::TestConfig;
    use crate::suite::Suite;

    #[test]
    fn only_the_users_own_choice_is_announced_as_requested() {
        let workbench = Workbench::new();
        for (suite_option, user_option, ending) in [
            ("--preempt", "", "because the test echo has --preempt."),
            ("--simulate", "", "because the test echo has --simulate."),
            ("", "--vary", "because --vary needs it."),
            ("--preempt", "--simulate", "as requested."),
        ] {
            let mut suite = Suite::named("1").unwrap().remove(0);
            suite.name = "echo".to_owned();
            suite
                .options
                .extend(suite_option.split_whitespace().map(str::to_owned));
            let overrides = TestConfig {
                simulate: user_option == "--simulate",
                vary: user_option == "--vary",
                ..TestConfig::default()
            };
            let task = Task::new(suite, Path::new("node"), &workbench).unwrap();
            assert_eq!(
                announce_request(
                    &[task.with_overrides(overrides)],
                    &RunPreferences::default()
                ),
                format!("Running in simulation, {ending}")
            );
        }
    }
}
