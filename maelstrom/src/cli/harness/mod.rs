//! Runs suites on a test harness. `eddy suite`, `eddy scorecard` and `eddy rank` share this.

mod simulated;

use std::ffi::OsString;
use std::io::{self, IsTerminal};
use std::path::PathBuf;

use anyhow::{Result, anyhow};
use eddy_bench::host::{CannotSimulate, Interrupted, SupervisedHost};
use eddy_bench::stderr::say;

use super::console::Verbosity;
use super::options::TestPlan;
use super::perform::perform;
use super::usage;
use super::workload_args::parse_plan;
use crate::Workbench;
use crate::seed::Seed;
use crate::suite::{Bench, Figure, Load, Metrics, Row, Suite, Trial, Upstream};

/// The messages per operation at which a task [gives up](Task::gives_up). Fly.io's highest limit is 30. Flooding a grid
/// with acknowledgements takes 56, and should still get its metrics.
const HOPELESS_MSGS_PER_OP: f64 = 100.0;

/// A suite with the program that it tests.
#[derive(Clone, Debug)]
pub(super) struct Task {
    /// The suite, whose options and arguments are used as they are.
    pub suite: Suite,
    /// The node program.
    pub program: PathBuf,
    /// The number of runs.
    pub runs: u64,
    /// How the runs get their seeds.
    pub seeding: Seeding,
    /// Whether a simulation ends once the program has clearly failed, because such programs take the longest. A run
    /// that aborts is then the last, and a run aborts far above Fly.io's limit on messages.
    pub gives_up: bool,
}

/// How the runs of a task get their seeds. With `--seed` among the suite's options, they count from there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Seeding {
    /// Every seed is random.
    Random,
    /// The seeds count from 1.
    Consecutive,
    /// The seeds count from 1, but skip those whose partitions cut links hardly ever, or nearly all the time.
    Demanding,
}

impl Task {
    /// Creates the task of one run with a random seed.
    pub fn new(suite: Suite, program: PathBuf) -> Task {
        Task {
            suite,
            program,
            runs: 1,
            seeding: Seeding::Random,
            gives_up: false,
        }
    }

    /// Returns the test in real time.
    ///
    /// # Errors
    ///
    /// The options are not those of `eddy test`, or they do not fit together.
    pub fn plan(&self, workbench: &Workbench) -> Result<TestPlan> {
        self.plan_on(Bench::Eddy, workbench)
    }

    /// Returns the seed of each run of `plan`, which is this task's test.
    pub fn seeds(&self, plan: &TestPlan) -> impl Iterator<Item = Seed> {
        (0..)
            .map(|round| plan.options.seed_of(round))
            .filter(|seed| self.seeding != Seeding::Demanding || plan.is_tested_by(*seed))
            .zip(0..self.runs)
            .map(|(seed, _)| seed)
    }

    fn has_same_runs(&self, other: &Task) -> bool {
        self.program == other.program
            && self.suite.args == other.suite.args
            && self.suite.options == other.suite.options
            && (self.runs, self.seeding) == (other.runs, other.seeding)
    }

    fn plan_on(&self, bench: Bench, workbench: &Workbench) -> Result<TestPlan> {
        let mut words: Vec<OsString> = vec!["--bin".into(), self.program.clone().into()];
        if bench == Bench::Simulated {
            words.push("--simulate".into());
        }
        if self.seeding != Seeding::Random {
            // A later --seed replaces this one.
            words.push("--seed=1".into());
        }
        words.extend(self.suite.options.iter().map(Into::into));
        words.push("--".into());
        words.extend(self.suite.args.iter().map(Into::into));
        let mut plan = parse_plan(words, workbench)?;
        if self.gives_up && self.suite.limits.contains_key(&Figure::MsgsPerOp) {
            let operations = plan.settings.rate * plan.settings.time_limit.as_secs_f64();
            plan.message_limit = Some((HOPELESS_MSGS_PER_OP * operations) as u64);
        }
        Ok(plan)
    }
}

/// A test harness that is ready to run.
pub(super) struct Harness<'a> {
    bench: Bench,
    workbench: &'a Workbench,
    maelstrom: Option<Upstream>,
}

impl<'a> Harness<'a> {
    /// Checks that a harness can run on this machine.
    ///
    /// # Errors
    ///
    /// It cannot. The error is a usage error and says what to do instead.
    pub fn open(bench: Bench, workbench: &'a Workbench) -> Result<Harness<'a>> {
        if bench == Bench::Simulated {
            SupervisedHost::check_available().map_err(|problem| {
                usage(format_args!(
                    "{problem:#}\nWith --bench eddy, the tests run in real time instead."
                ))
            })?;
        }
        let maelstrom = (bench == Bench::Maelstrom).then(Upstream::find);
        Ok(Harness {
            bench,
            workbench,
            maelstrom: maelstrom.transpose().map_err(usage)?,
        })
    }

    /// Runs tasks whose results matter more than their files: simulated runs are not stored, since they can be
    /// replayed, and tasks that differ only in their targets share their runs. Returns a row for each task.
    ///
    /// # Errors
    ///
    /// The user interrupted a run.
    pub fn measure(&self, tasks: &[Task]) -> Result<Vec<Row>> {
        let mut distinct: Vec<Task> = Vec::new();
        let mut sources = Vec::new();
        for task in tasks {
            let known = distinct.iter().position(|other| other.has_same_runs(task));
            sources.push(known.unwrap_or(distinct.len()));
            distinct.extend(known.is_none().then(|| task.clone()));
        }
        let mut rows = Vec::new();
        let report = &mut |row| rows.push(row);
        if self.bench == Bench::Simulated {
            simulated::run_tasks(self, &distinct, simulated::in_memory, report)?;
        } else {
            run_tasks(std::slice::from_ref(self), &distinct, report)?;
        }
        let row = |(task, source): (&Task, usize)| Row {
            suite: task.suite.clone(),
            ..rows[source].clone()
        };
        Ok(tasks.iter().zip(sources).map(row).collect())
    }

    /// Returns a row without runs, and the plan of its test.
    fn prepare(&self, task: &Task) -> (Row, Result<TestPlan>) {
        let plan = task.plan_on(self.bench, self.workbench);
        // Maelstrom may accept options that Eddy does not, so it also runs without a plan.
        let known = plan.as_ref().ok();
        let skipped = known
            .filter(|_| self.maelstrom.is_some())
            .and_then(|plan| Upstream::lacks(plan.workload.name(), &plan.options.faults()));
        let row = Row {
            suite: task.suite.clone(),
            bench: self.bench,
            skipped,
            settings: known.map(|plan| plan.settings.clone()),
            runs: Vec::new(),
        };
        (row, plan)
    }

    /// Performs the runs of a task one after the other, and reports its row. `title` appears with the progress.
    fn run_in_real_time(&self, task: &Task, title: &str, report: &mut Report<'_>) -> Result<()> {
        let (mut row, plan) = self.prepare(task);
        let runs = if row.skipped.is_some() { 0 } else { task.runs };
        let mut seeds = plan.iter().flat_map(|plan| task.seeds(plan));
        for round in 0..runs {
            let title = match runs {
                1 => title.to_owned(),
                _ => format!("{title}, run {} of {runs}", round + 1),
            };
            // On a terminal, Eddy's own runs show the title with their progress bar.
            if self.maelstrom.is_some() || !io::stderr().is_terminal() {
                say(format_args!("{title}, on {} …", self.bench.name()));
            }
            let Suite { options, args, .. } = &task.suite;
            let trial = match (&self.maelstrom, &plan) {
                (Some(maelstrom), _) => maelstrom
                    .run(&task.program, options, args)
                    .map(Trial::stored),
                (None, Ok(plan)) => {
                    let progress = Verbosity::Progress(format!("{title}  "));
                    stored_run(plan, seeds.next().expect("every run has a seed"), progress)
                }
                (None, Err(problem)) => Err(anyhow!("{problem:#}")),
            };
            match or_aborted(trial) {
                Ok(trial) => row.runs.push(Trial {
                    load: Load::now(),
                    ..trial
                }),
                Err(interrupted) => {
                    if !row.runs.is_empty() {
                        report(row);
                    }
                    return Err(interrupted);
                }
            }
        }
        report(row);
        Ok(())
    }
}

/// Receives each row as soon as its runs are over.
pub(super) type Report<'a> = dyn FnMut(Row) + Send + 'a;

/// Runs every task on every harness, stores the runs, and reports the rows in the order of the tasks.
///
/// # Errors
///
/// The user interrupted a run. A run that aborts for another reason is part of its row.
pub(super) fn run_tasks(
    harnesses: &[Harness<'_>],
    tasks: &[Task],
    report: &mut Report<'_>,
) -> Result<()> {
    if let [harness] = harnesses
        && harness.bench == Bench::Simulated
    {
        let quietly = |plan: &TestPlan, seed| stored_run(plan, seed, Verbosity::Quiet);
        return simulated::run_tasks(harness, tasks, quietly, report);
    }
    for (index, task) in tasks.iter().enumerate() {
        let title = format!("{} of {}: {}", index + 1, tasks.len(), task.suite.name);
        for harness in harnesses {
            harness.run_in_real_time(task, &title, report)?;
        }
    }
    Ok(())
}

/// Turns the error of a run into an aborted trial, unless the user interrupted the run.
fn or_aborted(trial: Result<Trial>) -> Result<Trial> {
    match trial {
        Err(error) if !error.is::<Interrupted>() => Ok(Trial {
            is_unsupported: error.is::<CannotSimulate>(),
            ..Trial::of(Err(format!("{error:#}")))
        }),
        other => other,
    }
}

/// Performs a run on Eddy and writes it to the store.
fn stored_run(plan: &TestPlan, seed: Seed, verbosity: Verbosity) -> Result<Trial> {
    let finished = perform(plan, seed, verbosity)?;
    for problem in &finished.unwritten {
        say(format_args!("{}: {problem}", finished.directory.display()));
    }
    if finished.is_interrupted {
        return Err(Interrupted.into());
    }
    let metrics = Metrics {
        directory: Some(finished.directory),
        ..Metrics::read(&finished.results.to_edn(), &finished.history)
    };
    Ok(Trial {
        seed: Some(seed.0),
        explanation: finished.results.explanation(),
        warnings: finished.warnings,
        replay: finished.record.command,
        ..Trial::of(Ok(metrics))
    })
}

/// Returns the directory of this program. Our solutions are there too, in a release archive as well as in a build.
pub(super) fn directory_of_eddy() -> Result<PathBuf> {
    // The program on the PATH may be a link into the archive.
    let mut path = std::env::current_exe()
        .and_then(std::fs::canonicalize)
        .map_err(|error| anyhow!("the path of eddy itself: {error}"))?;
    path.pop();
    Ok(path)
}
