//! Decides whether tasks run in simulation, in real time, or on Maelstrom.

use anyhow::{Context, Result, bail};
use eddy_bench::host::SupervisedHost;
use eddy_bench::text::counted;

use super::Task;
use super::job::Job;
use super::maelstrom::{self, Maelstrom, Origin};
use crate::Workbench;
use crate::exit::usage;
use crate::results::Bench;

/// A command's preferences for running its tasks.
#[derive(Clone, Debug, Default)]
pub struct Request {
    /// The harnesses given with `--bench`. If empty, [`Harness::choose`] picks one.
    pub benches: Vec<Bench>,
    /// The maximum number of concurrent runs, if the user set one.
    pub jobs: Option<u64>,
    /// Whether to default to Maelstrom if the user has set it up. Maelstrom takes minutes where a simulation takes
    /// seconds, so commands that must be fast do not set this flag.
    pub prefers_maelstrom: bool,
    /// Whether to abort a simulated run that far exceeds Fly.io's message limit. Such runs are the slowest.
    pub limits_messages: bool,
    /// Whether to hide the progress bar.
    pub is_quiet: bool,
}

/// A set of tasks that have been assigned to harnesses and are ready to run.
pub struct Harness {
    /// A one-line message that says which harness was chosen and why.
    pub announcement: String,
    /// One job for each combination of task and harness, in the same order as the results.
    pub jobs: Vec<Job>,
    pub(super) maelstrom: Option<Maelstrom>,
    pub(super) request: Request,
}

impl Harness {
    /// Chooses the harness for each task. The order of preference is the user's choice, Maelstrom if it is set up and
    /// preferred, simulation if this machine supports it, and finally real time.
    ///
    /// # Errors
    ///
    /// Returns a usage error if the requested harness cannot run here or does not support an option.
    pub fn choose(tasks: &[Task], request: Request, workbench: &Workbench) -> Result<Harness> {
        let choice = Choice::of(tasks, &request).map_err(usage)?;
        let mut jobs = Vec::new();
        for task in tasks {
            for bench in choice.benches_for(task) {
                jobs.push(Job::new(task, bench, &request, workbench).map_err(usage)?);
            }
        }
        Ok(Harness {
            announcement: choice.announcement,
            jobs,
            maelstrom: choice.maelstrom,
            request,
        })
    }

    /// Returns a warning for each option that affects none of the tests.
    pub fn ineffective_options(&self) -> Vec<String> {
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

struct Choice {
    benches: Vec<Bench>,
    /// The harness for tasks that Maelstrom cannot run. It is set only if Maelstrom was chosen by default rather than
    /// by the user.
    fallback: Option<Bench>,
    maelstrom: Option<Maelstrom>,
    announcement: String,
}

impl Choice {
    fn of(tasks: &[Task], request: &Request) -> Result<Choice> {
        if tasks.iter().any(|task| task.config.is_simulated()) {
            if let Some(other) = request
                .benches
                .iter()
                .find(|bench| **bench != Bench::Simulated)
            {
                bail!(
                    "--bench {} runs in real time, but another option asks for simulation",
                    other.name()
                );
            }
            return Choice::explicit(&[Bench::Simulated], tasks);
        }
        if !request.benches.is_empty() {
            return Choice::explicit(&request.benches, tasks);
        }
        if !request.prefers_maelstrom || tasks.iter().any(|task| task.config.swarm) {
            return Ok(Choice::simulation_or_real_time(
                "it is fast and replays exactly (--bench eddy runs in real time)",
            ));
        }
        if tasks.iter().any(|task| task.config.seeds.is_some()) {
            return Ok(Choice::simulation_or_real_time("--seeds asks for it"));
        }
        let Some(maelstrom) = Maelstrom::find()? else {
            return Ok(Choice::simulation_or_real_time(
                "Maelstrom is not installed (`make maelstrom` installs it)",
            ));
        };
        // Do not default to Maelstrom just because it is on the PATH. The user may have installed it for another
        // project, and Maelstrom takes minutes where Eddy takes seconds.
        if maelstrom.origin == Origin::Path {
            return Ok(Choice::simulation_or_real_time(
                "the Maelstrom on the PATH runs only with BENCH=maelstrom or --bench maelstrom",
            ));
        }
        let unsupported_reasons: Vec<String> =
            tasks.iter().filter_map(unsupported_reason).collect();
        if let Some(reason) = unsupported_reasons
            .first()
            .filter(|_| unsupported_reasons.len() == tasks.len())
        {
            return Ok(Choice::simulation_or_real_time(reason));
        }
        if let Err(missing_tools) = maelstrom.check_tools(workloads(tasks)) {
            if maelstrom.origin == Origin::EnvVar {
                return Err(missing_tools.to_error());
            }
            return Ok(Choice::simulation_or_real_time(&missing_tools.cause()));
        }
        let cause = if maelstrom.origin == Origin::EnvVar {
            "MAELSTROM names it"
        } else {
            "`make maelstrom` installed it"
        };
        let mut announcement = format!("Running on Maelstrom, because {cause}.");
        let fallback = Choice::simulation_or_real_time("").benches[0];
        if !unsupported_reasons.is_empty() {
            let suites = counted(unsupported_reasons.len(), "suite");
            announcement += &format!(" Eddy runs {suites} that Maelstrom cannot.");
        }
        Ok(Choice {
            benches: vec![Bench::Maelstrom],
            fallback: Some(fallback),
            maelstrom: Some(maelstrom),
            announcement,
        })
    }

    /// Chooses the harnesses that the user requested.
    fn explicit(benches: &[Bench], tasks: &[Task]) -> Result<Choice> {
        if benches.contains(&Bench::Simulated) {
            SupervisedHost::check_available()?;
        }
        let maelstrom = benches
            .contains(&Bench::Maelstrom)
            .then(|| require_maelstrom(tasks));
        let phrases: Vec<&str> = benches.iter().map(|bench| bench.phrase()).collect();
        Ok(Choice {
            benches: benches.to_vec(),
            fallback: None,
            maelstrom: maelstrom.transpose()?,
            announcement: format!("Running {}, as requested.", phrases.join(" and ")),
        })
    }

    /// Chooses simulation and announces `reason`, or falls back to real time if this machine cannot simulate.
    fn simulation_or_real_time(reason: &str) -> Choice {
        let (bench, reason) = match SupervisedHost::check_available() {
            Ok(()) => (Bench::Simulated, reason.to_owned()),
            Err(error) => (Bench::Eddy, error.cause().to_owned()),
        };
        Choice {
            benches: vec![bench],
            fallback: None,
            maelstrom: None,
            announcement: format!("Running {}, because {reason}.", bench.phrase()),
        }
    }

    fn benches_for(&self, task: &Task) -> Vec<Bench> {
        match self.fallback {
            Some(fallback) if unsupported_reason(task).is_some() => vec![fallback],
            _ => self.benches.clone(),
        }
    }
}

/// Finds Maelstrom, and checks that the external programs it needs for these tasks are installed. The error explains
/// how to install what is missing.
fn require_maelstrom(tasks: &[Task]) -> Result<Maelstrom> {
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

/// Returns why Maelstrom cannot run a task.
fn unsupported_reason(task: &Task) -> Option<String> {
    maelstrom::unsupported_feature(&task.config)
        .or_else(|| maelstrom::unsupported_option(&task.config))
}
