//! Finds a user's program for each challenge.
//!
//! An entry in `scorecard.toml` comes first. Then come the executables whose paths name a challenge. If a challenge
//! is still without a program, executables whose paths say nothing are asked what they implement.

mod list;
mod names;
mod probe;
mod search;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use eddy_bench::host::Command;

use crate::suite::Suite;
use list::FILE;
pub(crate) use list::expand_home;
use names::Purpose;
use search::{Candidate, Kind};

/// A node program with its arguments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Program {
    pub path: PathBuf,
    pub args: Vec<String>,
    /// The command as the user knows it.
    pub name: String,
}

/// The programs that were chosen for some challenges.
#[derive(Debug)]
pub(crate) struct Selection {
    /// The program for each challenge, in the order of the challenges.
    pub programs: Vec<Option<Program>>,
    /// The executables that were not used and why, and a `scorecard.toml` to edit if a choice was a guess. It may be
    /// empty.
    pub notes: String,
}

/// How well an executable fits a challenge, the best first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Fit {
    /// Its path names this part of the challenge.
    Part,
    /// Its path names the challenge but no part.
    Challenge,
    /// Its path names a later part, whose solution usually solves the earlier ones too.
    LaterPart(char),
    /// It handled a request of the challenge.
    Answered,
}

/// The programs in a directory.
pub(crate) struct Programs {
    directory: PathBuf,
    /// The entries of the file by their keys.
    listed: BTreeMap<String, Program>,
    candidates: Vec<Candidate>,
    /// For each candidate that was asked, the challenges that it implements, or why it cannot run.
    answers: BTreeMap<PathBuf, Result<Vec<u8>>>,
}

impl Programs {
    /// Searches a directory, and reads `file` or else the directory's `scorecard.toml` if there is one.
    ///
    /// # Errors
    ///
    /// There is no such directory, or the file has a mistake or names a program that cannot run.
    pub fn open(directory: &Path, file: Option<&Path>, suites: &[Suite]) -> Result<Programs> {
        if !directory.is_dir() {
            bail!(
                "{} is not a directory: expected the directory of your programs. To test one program, use `eddy \
                 test 3d --bin FILE`",
                directory.display()
            );
        }
        let usual = directory.join(FILE);
        let listed = match file.or(usual.is_file().then_some(&usual)) {
            Some(file) => list::read(file, suites).with_context(|| file.display().to_string())?,
            None => BTreeMap::new(),
        };
        Ok(Programs {
            directory: directory.to_owned(),
            listed,
            candidates: search::candidates(directory, search::go_bin().as_deref()),
            answers: BTreeMap::new(),
        })
    }

    /// Chooses the program for each challenge. `init_timeout` applies to the programs that are asked.
    ///
    /// # Errors
    ///
    /// No challenge has a program, or the only file for a challenge is not executable.
    pub fn select(mut self, suites: &[Suite], init_timeout: Option<Duration>) -> Result<Selection> {
        if suites.iter().any(|suite| self.program(suite).is_none()) {
            self.ask_unknown_programs(init_timeout);
        }
        let programs: Vec<Option<Program>> =
            suites.iter().map(|suite| self.program(suite)).collect();
        for (suite, _) in suites
            .iter()
            .zip(&programs)
            .filter(|(_, program)| program.is_none())
        {
            if let Some(candidate) = self
                .ranked(suite, Kind::NotExecutable)
                .iter()
                .find(|it| self.has_usual_name(it, suite))
            {
                // The error says how to make the file executable.
                Command::new(&candidate.path, Vec::new())?;
            }
        }
        let notes = self.notes(suites, &programs);
        if programs.iter().all(Option::is_none) {
            bail!(
                "there is no program for any challenge in {}: build your programs first, or name them in {FILE}\n{notes}",
                self.directory.display()
            );
        }
        Ok(Selection { programs, notes })
    }

    fn listed(&self, suite: &Suite) -> Option<&Program> {
        list::keys(suite)
            .iter()
            .find_map(|key| self.listed.get(*key))
    }

    fn program(&self, suite: &Suite) -> Option<Program> {
        self.listed(suite).cloned().or_else(|| {
            let best = *self.ranked(suite, Kind::Program).first()?;
            Some(Program {
                path: best.path.clone(),
                args: Vec::new(),
                name: best.name.clone(),
            })
        })
    }

    /// Returns the candidates of a kind that fit a challenge, the best first. Among those that fit equally well, one
    /// with the challenge's usual name comes first, and then the newest.
    fn ranked(&self, suite: &Suite, kind: Kind) -> Vec<&Candidate> {
        let mut fitting: Vec<&Candidate> = self
            .candidates
            .iter()
            .filter(|candidate| candidate.kind == kind && self.fit(candidate, suite).is_some())
            .collect();
        fitting.sort_by_key(|candidate| (self.rank(candidate, suite), Reverse(candidate.modified)));
        fitting
    }

    fn rank(&self, candidate: &Candidate, suite: &Suite) -> (Option<Fit>, bool) {
        (
            self.fit(candidate, suite),
            !self.has_usual_name(candidate, suite),
        )
    }

    fn fit(&self, candidate: &Candidate, suite: &Suite) -> Option<Fit> {
        let mut challenge = suite.challenge.as_deref()?.chars();
        let wanted_number = u8::try_from(challenge.next()?.to_digit(10)?).ok()?;
        let wanted_part = challenge.next();
        let (part, otherwise) = match (candidate.purpose, self.answers.get(&candidate.path)) {
            (Purpose::Challenge { number, part }, _) if number == wanted_number => {
                (part, Fit::Challenge)
            }
            (_, Some(Ok(implemented))) if implemented.contains(&wanted_number) => (
                names::named_part(Path::new(&candidate.name), wanted_number),
                Fit::Answered,
            ),
            _ => return None,
        };
        match part {
            None => Some(otherwise),
            Some(_) if part == wanted_part => Some(Fit::Part),
            Some(later) => (part > wanted_part).then_some(Fit::LaterPart(later)),
        }
    }

    /// Returns whether a candidate has Fly.io's name or the workload's, and is in the directory itself or in a
    /// directory of that name.
    fn has_usual_name(&self, candidate: &Candidate, suite: &Suite) -> bool {
        let fly_name = match &*suite.bin {
            "g-counter" => "maelstrom-counter".to_owned(),
            "txn-rw-register" => "maelstrom-txn".to_owned(),
            workload => format!("maelstrom-{workload}"),
        };
        let challenge = suite.challenge.as_deref().unwrap_or_default();
        let stem = candidate.path.with_extension("");
        [fly_name, suite.bin.clone()]
            .into_iter()
            .flat_map(|name| [format!("{name}-{challenge}"), name])
            .any(|name| {
                stem == self.directory.join(&name) || stem == self.directory.join(&name).join(&name)
            })
    }

    fn ask_unknown_programs(&mut self, init_timeout: Option<Duration>) {
        for candidate in &self.candidates {
            let is_unknown =
                candidate.kind == Kind::Program && candidate.purpose == Purpose::Unknown;
            if is_unknown && !self.is_listed(candidate) && probe::mentions_protocol(&candidate.path)
            {
                let answer = probe::implemented_challenges(&candidate.path, init_timeout);
                self.answers.insert(candidate.path.clone(), answer);
            }
        }
    }

    /// Returns whether the file uses a candidate, as a program or as an argument.
    fn is_listed(&self, candidate: &Candidate) -> bool {
        let file = candidate.path.canonicalize().ok();
        self.listed
            .values()
            .flat_map(|program| program.args.iter().map(Path::new).chain([&*program.path]))
            .any(|path| path.canonicalize().ok() == file)
    }

    /// Returns the candidates that fit a challenge as well as the chosen one.
    fn rivals(&self, suite: &Suite) -> Vec<&Candidate> {
        let ranked = self.ranked(suite, Kind::Program);
        match ranked.split_first() {
            Some((best, others)) if self.listed(suite).is_none() => others
                .iter()
                .copied()
                .filter(|other| self.rank(other, suite) == self.rank(best, suite))
                .collect(),
            _ => Vec::new(),
        }
    }

    /// Returns why a candidate that was not chosen is not used.
    fn reason(&self, candidate: &Candidate, suites: &[Suite]) -> String {
        let fits = suites
            .iter()
            .any(|suite| self.fit(candidate, suite).is_some());
        let reason = match (
            candidate.kind,
            candidate.purpose,
            self.answers.get(&candidate.path),
        ) {
            (Kind::Tool, ..) => "a build or test script",
            (Kind::NotExecutable, ..) => "not executable",
            _ if fits => "another program fits better or is newer",
            (_, Purpose::OtherWorkload, _) => "for another workload",
            (_, Purpose::Challenge { .. }, _) => "for a challenge that was not selected",
            (.., Some(Ok(_))) => "did not answer the request of any selected challenge",
            (.., Some(Err(error))) => return format!("{error:#}"),
            (.., None) => "the path names no challenge",
        };
        reason.to_owned()
    }

    fn notes(&self, suites: &[Suite], programs: &[Option<Program>]) -> String {
        let is_used = |candidate: &Candidate| {
            self.is_listed(candidate)
                || programs
                    .iter()
                    .flatten()
                    .any(|program| program.path == candidate.path)
        };
        let unused: Vec<&Candidate> = self
            .candidates
            .iter()
            .filter(|candidate| !is_used(candidate))
            .collect();
        let mut by_reason: BTreeMap<String, Vec<&str>> = BTreeMap::new();
        for candidate in &unused {
            by_reason
                .entry(self.reason(candidate, suites))
                .or_default()
                .push(&candidate.name);
        }
        let mut notes = String::new();
        for (reason, names) in by_reason {
            let _ = writeln!(notes, "Not used ({reason}): {}", names.join(", "));
        }
        let has_mystery = unused
            .iter()
            .any(|it| it.kind == Kind::Program && it.purpose == Purpose::Unknown);
        let is_unsure = suites.iter().any(|suite| !self.rivals(suite).is_empty())
            || (has_mystery && programs.iter().any(Option::is_none));
        if is_unsure {
            notes += &self.draft(suites, programs);
        }
        notes
    }

    /// Returns a `scorecard.toml` with the present choices and their alternatives.
    fn draft(&self, suites: &[Suite], programs: &[Option<Program>]) -> String {
        let file = self.directory.join(FILE);
        let mut text = format!(
            "\nTo choose the programs yourself, save this as {} and edit it:\n\n",
            file.display()
        );
        for (suite, program) in suites.iter().zip(programs) {
            let key = list::keys(suite)[0];
            let Some(program) = program else {
                let _ = writeln!(text, "  # {key} = \"PROGRAM ARGUMENTS\"");
                continue;
            };
            let command = if self.listed(suite).is_some() {
                program.name.clone()
            } else {
                shlex::try_quote(&program.name)
                    .unwrap_or_default()
                    .into_owned()
            };
            let _ = write!(text, "  {key} = {}", toml::Value::from(command));
            for rival in self.rivals(suite) {
                let _ = write!(text, "  # or {}", rival.name);
            }
            text.push('\n');
        }
        text
    }
}
