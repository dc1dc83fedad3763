//! Finds a user's program for each challenge.
//!
//! An entry in `scorecard.toml` has the highest priority. Next come nodes (node programs) whose paths name the
//! challenge. Last come nodes that pass a probe, in which Eddy starts the node and sends it the challenge's requests.
//! Eddy never runs a file without the user's consent unless the file is [clearly a node](inspect). If several programs
//! match equally well, Eddy does not choose among them.
//!
//! Each of Fly.io's challenges, such as 3b, is represented by the `Suite` that tests it.

mod choice;
mod inspect;
mod interview;
mod list;
mod names;
mod notes;
mod probe;
mod search;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use eddy_bench::host::Command;

use crate::suite::Suite;
use choice::Challenge;
use inspect::Kind;
pub(crate) use interview::Terminal;
use list::FILE_NAME;
pub(crate) use list::expand_home;
use names::{Confidence, Purpose};
use search::Candidate;

/// A node program with its arguments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Program {
    pub path: PathBuf,
    pub args: Vec<String>,
    /// The command as displayed to the user.
    pub name: String,
    /// The working directory, if the command requires one.
    pub directory: Option<PathBuf>,
}

impl From<&Candidate> for Program {
    fn from(candidate: &Candidate) -> Program {
        Program {
            path: candidate.path.clone(),
            args: Vec::new(),
            name: candidate.display_path.clone(),
            directory: None,
        }
    }
}

/// The programs chosen for a list of challenges.
#[derive(Debug)]
pub(crate) struct Selection {
    /// The program for each challenge, in the order of the challenges.
    pub programs: Vec<Option<Program>>,
    /// Notes for the user, possibly empty. They explain why executables were not used, and suggest `scorecard.toml`
    /// entries for ambiguous choices.
    pub notes: String,
}

/// The programs in a directory.
pub(crate) struct Programs {
    directory: PathBuf,
    /// The path of `scorecard.toml`, which need not exist.
    config_path: PathBuf,
    /// The entries of `scorecard.toml`, by key.
    configured_programs: BTreeMap<String, Program>,
    candidates: Vec<Candidate>,
    /// For each probed node, the numbers of the challenges that it implements, or the reason why it cannot run.
    probe_results: BTreeMap<PathBuf, Result<Vec<u8>>>,
    /// How long a probed node may take to answer `init`, or `None` for the default.
    init_timeout: Option<Duration>,
}

impl Programs {
    /// Searches a directory for programs, and reads the configuration from `config_path`. If `config_path` is `None`,
    /// reads the directory's `scorecard.toml` if there is one. `init_timeout` is the time that a probed node has to
    /// answer `init`.
    ///
    /// # Errors
    ///
    /// Returns an error if the directory does not exist, or if the configuration is invalid or names a program that
    /// cannot run.
    pub fn open(
        directory: &Path,
        config_path: Option<&Path>,
        init_timeout: Option<Duration>,
    ) -> Result<Programs> {
        if !directory.is_dir() {
            bail!(
                "{} is not a directory: expected the directory of your programs. To test one program, use `eddy \
                 test 3d --bin FILE`",
                directory.display()
            );
        }
        let default_file = directory.join(FILE_NAME);
        let configured_programs =
            match config_path.or(default_file.is_file().then_some(&default_file)) {
                Some(config_path) => {
                    list::read(config_path).with_context(|| config_path.display().to_string())?
                }
                None => BTreeMap::new(),
            };
        Ok(Programs {
            directory: directory.to_owned(),
            config_path: config_path.map_or(default_file, Path::to_owned),
            configured_programs,
            candidates: search::find_candidates(directory, search::go_bin().as_deref()),
            probe_results: BTreeMap::new(),
            init_timeout,
        })
    }

    /// Chooses the program for each challenge. If there is a terminal and no `scorecard.toml`, prompts the user about
    /// ambiguous choices and saves the answers.
    ///
    /// # Errors
    ///
    /// Returns an error if no challenge has a program, or if the only file for a challenge is not executable.
    pub fn select(mut self, suites: &[Suite], terminal: Option<Terminal<'_>>) -> Result<Selection> {
        if self
            .unconfigured_suites(suites)
            .any(|suite| self.best_matches(suite).is_empty())
        {
            self.probe_unnamed_nodes();
        }
        self.check_permissions(suites)?;
        if let Some(terminal) = terminal.filter(|_| !self.config_path.exists()) {
            self.prompt_user(suites, terminal)?;
        }
        let programs: Vec<Option<Program>> =
            suites.iter().map(|suite| self.program_for(suite)).collect();
        let notes = self.format_notes(suites, &programs);
        if programs.iter().all(Option::is_none) {
            bail!(
                "there is no program for any challenge in {}: build your programs first, name them in {FILE_NAME}, or \
                 give their directory, as in `eddy scorecard ~/go/bin`\n{notes}",
                self.directory.display()
            );
        }
        Ok(Selection { programs, notes })
    }

    fn configured_program(&self, suite: &Suite) -> Option<&Program> {
        list::lookup_keys(suite)
            .iter()
            .find_map(|key| self.configured_programs.get(*key))
    }

    /// Returns the challenges that have no entry in `scorecard.toml`.
    fn unconfigured_suites<'a>(&self, suites: &'a [Suite]) -> impl Iterator<Item = &'a Suite> {
        suites
            .iter()
            .filter(|suite| self.configured_program(suite).is_none())
    }

    /// Returns whether `scorecard.toml` uses a candidate, either as a program or as an argument.
    fn is_configured(&self, candidate: &Candidate) -> bool {
        self.configured_programs
            .values()
            .any(|program| program.uses(&candidate.path))
    }

    fn program_for(&self, suite: &Suite) -> Option<Program> {
        match (
            self.configured_program(suite),
            &self.best_matches(suite)[..],
        ) {
            (Some(program), _) => Some(program.clone()),
            (None, &[only_match]) => Some(only_match.into()),
            (None, _) => None,
        }
    }

    /// Probes each node whose path names no challenge, to find out which challenges it implements.
    fn probe_unnamed_nodes(&mut self) {
        for node in &self.candidates {
            let is_unnamed = node.kind == Kind::Node && node.purpose == Purpose::Unknown;
            if is_unnamed
                && !self.is_configured(node)
                && !self.probe_results.contains_key(&node.path)
            {
                let result = probe::implemented_challenges(&node.path, self.init_timeout);
                self.probe_results.insert(node.path.clone(), result);
            }
        }
    }

    /// Returns an error if a challenge has no node only because its file, such as `maelstrom-echo`, lacks execute
    /// permission.
    fn check_permissions(&self, suites: &[Suite]) -> Result<()> {
        let non_executable_file = self
            .unconfigured_suites(suites)
            .filter(|suite| self.best_matches(suite).is_empty())
            .find_map(|suite| {
                self.candidates.iter().find(|file| {
                    file.kind == Kind::NotExecutable
                        && file.name.confidence() == Confidence::Certain
                        && file.path.parent() == Some(&self.directory)
                        && self
                            .match_quality(file, Challenge::for_suite(suite))
                            .is_some()
                })
            });
        if let Some(file) = non_executable_file {
            // `Command::new` fails here, with an error that explains how to make the file executable.
            Command::new(&file.path, Vec::new())?;
        }
        Ok(())
    }

    /// Returns the `scorecard.toml` line that assigns a candidate to a challenge.
    fn format_entry(&self, suite: &Suite, candidate: &Candidate) -> String {
        if self.config_path.parent() == Some(&self.directory) {
            return list::format_entry(suite, &candidate.display_path);
        }
        let path = std::path::absolute(&candidate.path).unwrap_or_else(|_| candidate.path.clone());
        list::format_entry(suite, &path.to_string_lossy())
    }
}
