//! A suite with the program that it tests.

use std::ffi::OsString;
use std::path::Path;

use anyhow::{Result, anyhow, bail};
use clap::error::ErrorKind;

use crate::Workbench;
use crate::spec::TestOptions;
use crate::suite::Suite;

/// A suite with the program that it tests.
#[derive(Clone, Debug)]
pub struct Task {
    /// The suite.
    pub suite: Suite,
    /// The suite's options and arguments, with the program.
    pub options: TestOptions,
    /// Which of its simulated runs are stored.
    pub storage: Storage,
}

/// Which simulated runs are written to the store. Runs in real time always are, because they cannot be replayed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Storage {
    /// None.
    #[default]
    Nothing,
    /// The run that shows why the task is not met.
    Failed,
    /// That run, and the first.
    FirstAndFailed,
    /// All.
    Everything,
}

impl Task {
    /// Parses the options of a suite.
    ///
    /// # Errors
    ///
    /// They are not options of `eddy test`, or one of them can have no effect in a suite.
    pub fn new(suite: Suite, program: &Path, workbench: &Workbench) -> Result<Task> {
        let mut words: Vec<OsString> = vec!["--bin".into(), program.into()];
        words.extend(suite.options.iter().map(Into::into));
        words.push("--".into());
        words.extend(suite.args.iter().map(Into::into));
        let options = TestOptions::parse(words, workbench)
            .map_err(|error| anyhow!("the options of {}: {}", suite.name, problem_of(&error)))?;
        let before_dashes = "give it to `eddy suite` itself, before the --";
        let single = "give it to `eddy test`";
        let misplaced = [
            ("--bin", options.program() != program, before_dashes),
            ("--junit", options.junit.is_some(), before_dashes),
            ("--json", options.json, before_dashes),
            ("--shrink", options.shrink, single),
            ("--verbose", options.verbose, single),
        ];
        if let Some((name, _, advice)) = misplaced.iter().find(|(_, is_given, _)| *is_given) {
            bail!(
                "{name} cannot be among the options of the suite {}: {advice}",
                suite.name
            );
        }
        Ok(Task {
            suite,
            options,
            storage: Storage::Nothing,
        })
    }

    /// Returns whether the options work only in simulation. Seeds alone work in real time too.
    pub(super) fn needs_simulation(&self) -> bool {
        let simulation = &self.options.simulation;
        simulation.simulate || simulation.swarm || simulation.preempt || simulation.shrunk.is_some()
    }
}

/// Returns the first paragraph of clap's message. The rest is about the usage of `eddy test`.
fn problem_of(error: &clap::Error) -> String {
    let text = error.to_string();
    let lines = text.trim_start_matches("error: ").lines().map(str::trim);
    let problem = Vec::from_iter(lines.take_while(|line| !line.is_empty())).join(" ");
    if error.kind() == ErrorKind::UnknownArgument {
        format!(
            "{problem}\nExpected options of `eddy test`. Arguments for the node follow after a second --"
        )
    } else {
        problem
    }
}
