//! One test of `eddy rank` and the programs that take part in it.

use std::path::{Path, PathBuf};

use anyhow::{Result, bail, ensure};
use eddy_harness::cluster::host::Command;
use eddy_harness::tools::stderr::eprint_line;
use eddy_supervised_host::SupervisedHost;

use super::RankOptions;
use crate::Workbench;
use crate::programs::Program;
use crate::results::{Harness, Reference, SuiteResult};
use crate::scheduler::Task;
use crate::spec::{Seeds, TestSpec};
use crate::suite::{BUNDLED_PROGRAMS_ADVICE, Suite, directory_of_eddy};
use crate::views::describe_conditions;
use crate::views::ranking::{Entry, Ranking};
use crate::workload::Topology;

/// What one ranking needs to be measured.
pub(super) struct Contest {
    /// There can be several suites, such as challenges 3d and 3e. They all run the same test, so running one is enough.
    pub suites: Vec<Suite>,
    /// The user's programs.
    pub programs: Vec<Program>,
    steps: Vec<Reference>,
    seed_count: u64,
}

impl Contest {
    /// Creates a contest without programs of the user.
    ///
    /// # Errors
    ///
    /// Returns an error if `options` ask for more seeds than the shipped results have.
    pub(super) fn new(suites: Vec<Suite>, options: &RankOptions) -> Result<Contest> {
        let steps = Reference::for_suite(&suites[0]);
        Ok(Contest {
            seed_count: choose_seed_count(options, &suites[0], &steps[0])?,
            suites,
            programs: Vec::new(),
            steps,
        })
    }

    /// Adds the values of `--bin`. All of them get `common_args`.
    pub(super) fn add_programs(&mut self, bins: &[PathBuf], common_args: &[String]) {
        for bin in bins {
            let (path, args) = split_command(bin);
            self.programs.push(Program {
                path,
                args: [&args, common_args].concat(),
                name: distinct_name(bin, bins),
                directory: None,
            });
        }
    }

    /// Returns one task for each of the user's programs. With `--measure`, appends one task for each step of the lesson.
    ///
    /// # Errors
    ///
    /// Returns an error if a program does not exist or is not executable.
    pub(super) fn tasks(&self, options: &RankOptions, workbench: &Workbench) -> Result<Vec<Task>> {
        let suite = &self.suites[0];
        let is_simulated = || match options.bench {
            Some(bench) => bench == Harness::Simulated,
            None => SupervisedHost::check_available().is_ok(),
        };
        let build_task = |program: &Path, args: &[String], name: String| {
            Command::new(program, Vec::new())?;
            let suite = Suite {
                name,
                ..suite.adapt_to_program(args)
            };
            let mut task = Task::new(suite, program, workbench)?;
            task.config.test_count =
                (options.harness.seeds.is_none() && is_simulated()).then_some(self.seed_count);
            anyhow::Ok(task)
        };
        let mut tasks = Vec::new();
        for program in &self.programs {
            let (executable, args) = program.command_line_on(options.bench);
            tasks.push(build_task(&executable, &args, program.name.clone())?);
        }
        if options.measure {
            let directory = match &options.bin_dir {
                Some(directory) => directory.clone(),
                None => directory_of_eddy()?,
            };
            let program = directory.join(&suite.bin);
            ensure!(
                program.is_file(),
                "--measure needs our programs, but there is no node at {}: name their directory with --bin-dir. \
                 {BUNDLED_PROGRAMS_ADVICE}",
                program.display()
            );
            for step in &self.steps {
                tasks.push(build_task(&program, &step.args, step.name.clone())?);
            }
        }
        Ok(tasks)
    }

    /// Takes the results of this contest's [tasks](Contest::tasks) from `results`, and ranks them.
    ///
    /// # Errors
    ///
    /// Returns an error if `workbench` lacks the test's workload.
    pub(super) fn into_ranking(
        self,
        options: &RankOptions,
        results: &mut impl Iterator<Item = SuiteResult>,
        workbench: &Workbench,
    ) -> Result<Ranking> {
        let suite = &self.suites[0];
        let mut entries = Vec::new();
        for (program, result) in self.programs.into_iter().zip(results.by_ref()) {
            entries.push(Entry::yours(program.name, result));
        }
        let topology = options
            .harness
            .topology
            .filter(|_| suite.bin == "broadcast");
        let our_results = if options.measure {
            results.take(self.steps.len()).collect()
        } else if topology.is_some_and(|topology| topology != Topology::default()) {
            eprint_line(
                "Our stored results are for another topology. With --measure, our steps run on this one.",
            );
            Vec::new()
        } else {
            shipped_results(&self.steps, suite, options.harness.seed, self.seed_count)
        };
        let steps = self.steps.iter().zip(our_results);
        entries.extend(steps.map(|(step, result)| Entry::ours(step, result)));
        let test = TestSpec::parse(suite.options.iter().map(Into::into), workbench)?;
        let mut conditions = describe_conditions(&test);
        if let Some(topology) = topology {
            conditions += &format!(", topology {topology}");
        }
        Ok(Ranking::new(self.suites, conditions, entries))
    }
}

/// Returns `seed_count` shipped runs of each step. They begin with `first_seed` if all those seeds are shipped.
fn shipped_results(
    steps: &[Reference],
    suite: &Suite,
    first_seed: Option<u64>,
    seed_count: u64,
) -> Vec<SuiteResult> {
    let first_runs = |count| Vec::from_iter(steps.iter().map(|step| step.to_result(suite, count)));
    if let Some(first_seed) = first_seed {
        let seeds = first_seed..first_seed.saturating_add(seed_count);
        let mut results = first_runs(usize::MAX);
        for result in &mut results {
            result
                .runs
                .retain(|run| run.origin.seed.is_some_and(|seed| seeds.contains(&seed)));
        }
        if results
            .iter()
            .all(|result| result.runs.len() as u64 == seed_count)
        {
            return results;
        }
        eprint_line(
            "Our stored results are for other seeds. With --measure, our steps run with yours.",
        );
    }
    first_runs(seed_count as usize)
}

/// Returns the number of seeds to use in the ranking. It cannot exceed the number of seeds in the reference results.
fn choose_seed_count(options: &RankOptions, suite: &Suite, reference: &Reference) -> Result<u64> {
    let available_seeds = reference.runs.len() as u64;
    match &options.harness.seeds {
        Some(Seeds::Count(count)) if *count <= available_seeds => Ok(*count),
        Some(seeds) if !options.measure => bail!(
            "--seeds {seeds}: the shipped results have {available_seeds} seeds in {}. Add --measure to run our steps with others",
            suite.short_name()
        ),
        None if options.harness.seed.is_some() => Ok(1),
        _ => Ok(available_seeds),
    }
}

/// Splits a value of `--bin` into a program and its arguments, unless the whole value is a path.
fn split_command(bin: &Path) -> (PathBuf, Vec<String>) {
    match bin.to_str().and_then(shlex::split).as_deref() {
        Some([program, args @ ..]) if !bin.exists() && Path::new(program).is_file() => {
            (program.into(), args.to_vec())
        }
        _ => (bin.to_owned(), Vec::new()),
    }
}

/// Returns a value of `--bin` without the program's directory, unless another value would then look the same.
fn distinct_name(bin: &Path, all_bins: &[PathBuf]) -> String {
    let short_name = |bin: &Path| {
        let (program, args) = split_command(bin);
        let file_name = program.file_name()?.to_string_lossy().into_owned();
        Some([vec![file_name], args].concat().join(" "))
    };
    let name = short_name(bin);
    let is_ambiguous = all_bins
        .iter()
        .any(|other| other != bin && short_name(other) == name);
    name.filter(|_| !is_ambiguous)
        .unwrap_or_else(|| bin.display().to_string())
}
