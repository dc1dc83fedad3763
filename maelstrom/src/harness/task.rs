//! A suite with the program that it tests.

use std::ffi::OsString;
use std::path::Path;

use anyhow::{Result, anyhow, bail};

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
        let options = TestOptions::parse(words, workbench).map_err(|problem| {
            // The rest of clap's message is about the usage of `eddy test`.
            let problem = problem.to_string();
            let problem = problem.lines().next().unwrap_or_default();
            anyhow!(
                "the options of {}: {}\nExpected options of `eddy test`. Arguments for the node follow after a \
                 second --",
                suite.name,
                problem.trim_start_matches("error: ")
            )
        })?;
        let elsewhere = "give it to `eddy suite` itself, before the --";
        let single = "give it to `eddy test`";
        let misplaced = [
            ("--bin", options.program() != program, elsewhere),
            ("--junit", options.junit.is_some(), elsewhere),
            ("--json", options.json, elsewhere),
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
