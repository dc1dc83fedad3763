//! `eddy test 3c`: one of the built-in suites on a person's program.

use std::path::Path;

use anyhow::{Result, bail, ensure};
use eddy_bench::host::Command;
use eddy_bench::stderr::say;
use jiff::ZonedDateTime;

use super::TestCommand;
use crate::Workbench;
use crate::exit::{exit_code, usage};
use crate::harness::{Harness, Request, Storage, Task};
use crate::results::SuiteResult;
use crate::run::console::print;
use crate::run::shrink;
use crate::seed::Seed;
use crate::spec::{Output, TestOptions, TestSpec};
use crate::suite::Suite;
use crate::views::challenge::Screen;
use crate::views::scorecard::{Attempt, Card, Line};
use crate::views::{junit, seeds};

/// The options that the command handles itself. All others are added to the suite's.
const OWN_OPTIONS: [&str; 12] = [
    "--bin",
    "--watch",
    "--bench",
    "--simulate",
    "--seeds",
    "--test-count",
    "--json",
    "--junit",
    "--quiet",
    "--verbose",
    "--shrink",
    "--shrink-for",
];

/// The suites that the command line names.
pub(super) struct Challenge {
    /// The word that names them.
    pub name: String,
    pub suites: Vec<Suite>,
}

impl Challenge {
    /// Removes the name of a challenge from the node's arguments, if the first of them is one.
    ///
    /// Maelstrom passes such words to the node, so with `-w` only the word right after `test` can be a challenge.
    ///
    /// # Errors
    ///
    /// That word is neither a challenge nor a file, or the challenge has another workload than `-w`.
    pub fn take_from(
        command: &mut TestCommand,
        workbench: &Workbench,
    ) -> Result<Option<Challenge>> {
        let options = &mut command.test;
        let after_dashes = command
            .words
            .iter()
            .skip_while(|word| *word != "--")
            .skip(1)
            .count();
        let Some(name) = options
            .node_args
            .first()
            .filter(|_| options.node_args.len() > after_dashes)
        else {
            return Ok(None);
        };
        let is_first = command
            .words
            .first()
            .is_some_and(|word| word == name.as_str());
        if !is_first && !options.is_default_workload {
            return Ok(None);
        }
        let looks_like_challenge = is_first || name.starts_with(|c: char| c.is_ascii_digit());
        let mut suites = match Suite::named(name) {
            Ok(suites) => suites,
            // A swarm needs no official options, so it also takes a workload that has no suite.
            Err(_) if options.simulation.swarm && workbench.workloads.find(name).is_ok() => {
                vec![Suite::of_workload(name)]
            }
            Err(error)
                if options.is_default_workload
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
        let has_workload = |suite: &Suite| suite.options.contains(&options.workload);
        ensure!(
            options.is_default_workload || suites.iter().all(has_workload),
            "{name} is not a test of the workload {}: leave out one of the two",
            options.workload
        );
        if let Some(second) = options.node_args[..options.node_args.len() - after_dashes]
            .get(1)
            .filter(|word| Suite::official().iter().any(|it| it.is_called(word)))
        {
            bail!(
                "{name} and {second} are two challenges: name one, or a group such as 3. Arguments for the node follow \
                 after --"
            );
        }
        Ok(Some(Challenge {
            name: options.node_args.remove(0),
            suites: Suite::for_any_program(suites),
        }))
    }

    /// Runs the suites, prints the answer, and returns the exit code.
    pub fn run(&self, command: &TestCommand, workbench: &Workbench) -> Result<u8> {
        let options = &command.test;
        let tasks = self.tasks(command, workbench).map_err(usage)?;
        let harness = Harness::choose(&tasks, request(command), workbench)?;
        let specs: Vec<TestSpec> = harness
            .specs()
            .map(|spec| with_shrink_options(spec, options))
            .collect();
        if let Some(problem) = harness.ineffective_options().first() {
            return Err(usage(format_args!("{problem}: leave it out")));
        }
        if options.shrink && !specs[0].options.is_simulated() {
            return Err(usage(
                "--shrink with a challenge needs simulation. In real time, add it to the replay command of a failed run",
            ));
        }
        if !options.quiet {
            say(&harness.announcement);
        }
        let began = ZonedDateTime::now();
        let results = harness.run()?;
        // Of several challenges, the first that is not solved matters most.
        let focus = results
            .iter()
            .position(|it| !it.is_met())
            .unwrap_or(results.len() - 1);
        self.print(&results, &specs, focus, options.output());
        junit::write(
            options.junit.as_deref(),
            "test",
            &began,
            &junit::cases(&results),
        )?;
        if options.shrink && !results[focus].is_met() {
            let failed = results[focus].runs.iter().find(|run| run.has_failed());
            match failed.and_then(|run| run.seed) {
                Some(seed) => drop(shrink::exactly(&specs[focus], Seed(seed))?),
                None => print("\nNOT SHRUNK: only an invalid or aborted run can be shrunk."),
            }
        }
        Ok(exit_code(&results))
    }

    /// Prints a line for each suite, and last the whole screen of the one at `focus`.
    fn print(&self, results: &[SuiteResult], specs: &[TestSpec], focus: usize, output: Output) {
        let line = |(suite, result): (&Suite, &SuiteResult)| Line {
            suite: suite.clone(),
            attempt: Some(Attempt {
                program: specs[0].options.program().display().to_string(),
                result: result.clone(),
            }),
        };
        let card = Card {
            lines: self.suites.iter().zip(results).map(line).collect(),
        };
        if output == Output::Json {
            return print(&format!("{:#}", card.to_json()));
        }
        for index in (0..results.len())
            .filter(|index| *index != focus)
            .chain([focus])
        {
            if output == Output::Verbose {
                print(&seeds::line_per_seed(&results[index].runs));
            }
            let screen = Screen {
                line: &card.lines[index],
                spec: &specs[index],
            };
            screen.print(index != focus);
        }
    }

    fn tasks(&self, command: &TestCommand, workbench: &Workbench) -> Result<Vec<Task>> {
        let options = &command.test;
        Command::new(options.program(), Vec::new())?;
        let added = added_options(command)?;
        let task = |suite: &Suite| {
            let mut suite = suite.for_program_with(&options.node_args);
            suite.options.extend_from_slice(&added);
            Ok(Task {
                storage: Storage::FirstAndFailed,
                ..Task::new(suite, options.program(), workbench)?
            })
        };
        self.suites.iter().map(task).collect()
    }
}

/// Returns the given options that are added to those of a suite.
///
/// # Errors
///
/// They name nodes, which the official node count would override.
pub(super) fn added_options(command: &TestCommand) -> Result<Vec<String>> {
    let options = &command.test;
    ensure!(
        options.node.is_empty() && options.nodes.is_none() && options.nodes_file.is_none(),
        "a challenge names its nodes itself: use --node-count, or -w instead of the challenge"
    );
    let is_added = |word: &&String| !OWN_OPTIONS.contains(&option_name(word));
    Ok(command.given.iter().filter(is_added).cloned().collect())
}

/// Returns the name in a word such as `--rate=7`.
pub(super) fn option_name(word: &str) -> &str {
    word.split('=').next().unwrap_or_default()
}

/// Returns a suite's test with the options that concern the shrinker, which a suite itself does not take.
pub(super) fn with_shrink_options(spec: &TestSpec, given: &TestOptions) -> TestSpec {
    let mut spec = spec.clone();
    spec.options.shrink = given.shrink;
    spec.options.shrink_for = given.shrink_for;
    spec.options.quiet = given.quiet;
    spec
}

fn request(command: &TestCommand) -> Request {
    let options = &command.test;
    Request {
        benches: Vec::from_iter(command.bench),
        simulate: options.simulation.simulate,
        seeds: options.simulation.seeds.clone(),
        repeat: options.test_count,
        limits_messages: true,
        is_quiet: options.quiet,
        ..Request::default()
    }
}
