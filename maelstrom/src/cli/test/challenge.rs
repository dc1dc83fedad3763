//! `eddy test 3c`: one of the built-in suites on a person's program.

#![expect(
    clippy::disallowed_methods,
    reason = "a swarm reports how long it took"
)]

use std::path::Path;
use std::time::Instant;

use anyhow::{Result, bail, ensure};
use eddy_bench::host::Command;
use eddy_bench::stderr::say;
use jiff::ZonedDateTime;

use super::TestCommand;
use crate::Workbench;
use crate::exit::{exit_code, usage};
use crate::harness::{Harness, Purpose, Request, SWARM_TIME, Storage, Task};
use crate::results::{Bench, SuiteResult};
use crate::run::console::print;
use crate::run::shrink;
use crate::seed::Seed;
use crate::spec::{Reporting, TestArgs, TestConfig};
use crate::suite::Suite;
use crate::views::challenge::Screen;
use crate::views::scorecard::{Attempt, Card, Line};
use crate::views::swarm::SwarmScreen;
use crate::views::{junit, seeds};

/// The suites that the command line names.
pub(super) struct Challenge {
    /// The word that names them.
    name: String,
    suites: Vec<Suite>,
}

impl Challenge {
    /// Removes the name of a challenge from the words that are not options, if the first of them is one.
    ///
    /// Maelstrom passes such words to the node, so with `-w` only the word right after `test` can be a challenge.
    ///
    /// # Errors
    ///
    /// That word is neither a challenge nor a file, or a second challenge follows it.
    pub fn take_from(
        command: &mut TestCommand,
        workbench: &Workbench,
    ) -> Result<Option<Challenge>> {
        let TestArgs { words, config, .. } = &mut command.args;
        let Some(name) = words.first() else {
            return Ok(None);
        };
        let is_first = command.first_word == name.as_str();
        if !is_first && config.workload.is_some() {
            return Ok(None);
        }
        let looks_like_challenge = is_first || name.starts_with(|c: char| c.is_ascii_digit());
        let mut suites = match Suite::named(name) {
            Ok(suites) => suites,
            // A swarm needs no official options, so it also takes a workload that has no suite.
            Err(_) if config.swarm && workbench.workloads.find(name).is_ok() => {
                vec![Suite::of_workload(name)]
            }
            Err(error)
                if config.workload.is_none()
                    && looks_like_challenge
                    && !Path::new(name).exists() =>
            {
                bail!("{error}\nArguments for the node follow after --")
            }
            Err(_) => return Ok(None),
        };
        if suites.iter().any(|suite| suite.is_called(name)) {
            suites.retain(|suite| suite.is_called(name));
        }
        if let Some(second) = words
            .get(1)
            .filter(|word| Suite::official().iter().any(|it| it.is_called(word)))
        {
            bail!(
                "{name} and {second} are two challenges: name one, or a group such as 3. Arguments for the node follow \
                 after --"
            );
        }
        Ok(Some(Challenge {
            name: words.remove(0),
            suites: Suite::for_any_program(suites),
        }))
    }

    /// Returns the official tests with the options that were given, or the search of a swarm.
    ///
    /// # Errors
    ///
    /// The program cannot run, or an option does not fit the challenge.
    fn tasks(&self, given: &TestConfig, workbench: &Workbench) -> Result<Vec<Task>> {
        Command::new(given.program(), Vec::new())?;
        ensure!(
            given.node.is_empty() && given.nodes.is_none() && given.nodes_file.is_none(),
            "a challenge names its nodes itself: use --node-count, or -w instead of the challenge"
        );
        let task = |suite: &Suite| {
            let mut task = Task::new(suite.for_program_with(&[]), given.program(), workbench)?;
            ensure!(
                given.workload.is_none() || given.workload == task.config.workload,
                "{} is not a test of the workload {}: leave out one of the two",
                self.name,
                given.workload()
            );
            task.purpose = Purpose::Assess(Storage::FirstAndFailed);
            Ok(task)
        };
        let mut tasks: Vec<Task> = self.suites.iter().map(task).collect::<Result<_>>()?;
        if !given.swarm {
            return Ok(tasks
                .into_iter()
                .map(|task| task.with(given.clone()))
                .collect());
        }
        let refused = [
            (
                given.test_count.is_some(),
                "--test-count",
                "--seeds sets the number of runs",
            ),
            (
                given.nemesis_interval.is_some(),
                "--nemesis-interval",
                "each seed chooses the times of its faults",
            ),
            (
                given.shrunk.is_some(),
                "--shrunk",
                "use the whole replay command that has the token",
            ),
        ];
        for (is_given, name, instead) in refused {
            ensure!(!is_given, "{name} cannot be used with a swarm: {instead}");
        }
        // The last part of a challenge asks for the most.
        let task = tasks.remove(tasks.len() - 1);
        ensure!(
            tasks.iter().all(|other| other.suite.bin == task.suite.bin),
            "--swarm tests one program, but {} names several challenges: expected one, such as 3c",
            self.name
        );
        let is_workload = workbench.workloads.find(&self.name).is_ok();
        let has_partitions = is_workload || task.suite.follows_partitions();
        Ok(vec![task.into_search(
            has_partitions,
            given.clone(),
            workbench,
        )?])
    }

    /// Runs the suites, prints the answer, and returns the exit code.
    pub fn run(
        &self,
        config: &TestConfig,
        bench: Option<Bench>,
        reporting: &Reporting,
        workbench: &Workbench,
    ) -> Result<u8> {
        let tasks = self.tasks(config, workbench).map_err(usage)?;
        let request = Request {
            benches: Vec::from_iter(bench),
            limits_messages: true,
            is_quiet: reporting.quiet,
            ..Request::default()
        };
        let harness = Harness::choose(&tasks, request, workbench)?;
        if let Some(problem) = harness.ineffective_options().first() {
            return Err(usage(format_args!("{problem}: leave it out")));
        }
        if reporting.shrink && harness.jobs[0].bench != Bench::Simulated {
            return Err(usage(
                "--shrink with a challenge needs simulation. In real time, add it to the replay command of a failed run",
            ));
        }
        let first = &harness.jobs[0];
        match (config.swarm, first.seeds.count()) {
            _ if reporting.quiet => {}
            (false, _) => say(&harness.announcement),
            (true, u64::MAX) => say(format_args!(
                "Simulating for {} s, up to the first bug.",
                SWARM_TIME.as_secs()
            )),
            (true, _) => say(format_args!(
                "Simulating {}, up to the first bug.",
                first.seeds
            )),
        }
        let (began, clock) = (ZonedDateTime::now(), Instant::now());
        let results = harness.run()?;
        // Of several challenges, the first that is not solved matters most.
        let focus = results
            .iter()
            .position(|it| !it.is_met())
            .unwrap_or(results.len() - 1);
        if reporting.verbose {
            results
                .iter()
                .for_each(|result| print(&seeds::line_per_seed(&result.runs)));
        }
        if let Purpose::Search(strategies) = &first.purpose {
            let screen = SwarmScreen {
                name: &self.name,
                config,
                is_shrunk: reporting.shrink,
                strategies,
                result: &results[0],
                wall_time: clock.elapsed(),
            };
            if reporting.json {
                print(&format!("{:#}", screen.to_json()));
            } else {
                screen.print();
            }
        } else {
            self.print(&harness, &results, focus, reporting);
        }
        let cases = junit::cases(&results);
        junit::write(reporting.junit.as_deref(), "test", &began, &cases)?;
        if reporting.shrink && !results[focus].is_met() {
            let failed = results[focus].runs.iter().find(|run| run.flaw().is_some());
            match failed.and_then(|run| run.seed).map(Seed) {
                Some(seed) => drop(shrink::exactly(
                    &harness.jobs[focus].test_of(seed),
                    seed,
                    reporting,
                )?),
                None => print("\nNOT SHRUNK: only an invalid or aborted run can be shrunk."),
            }
        }
        Ok(exit_code(&results))
    }

    /// Prints a line for each suite, and then the details of the one at `focus`.
    fn print(
        &self,
        harness: &Harness,
        results: &[SuiteResult],
        focus: usize,
        reporting: &Reporting,
    ) {
        let line = |(suite, result): (&Suite, &SuiteResult)| Line {
            suite: Suite {
                limits: result.suite.limits.clone(),
                ..suite.clone()
            },
            attempt: Some(Attempt {
                program: harness.jobs[0].spec.config.program().display().to_string(),
                result: result.clone(),
            }),
        };
        let card = Card {
            lines: self.suites.iter().zip(results).map(line).collect(),
        };
        if reporting.json {
            return print(&format!("{:#}", card.to_json()));
        }
        let screen = |index: usize| Screen {
            line: &card.lines[index],
            spec: &harness.jobs[index].spec,
            is_shrunk: reporting.shrink,
        };
        let last = results.len() - 1;
        for index in 0..=last {
            screen(index).print(index != last || focus != last);
        }
        if focus != last {
            print("");
            screen(focus).print(false);
        }
    }
}
