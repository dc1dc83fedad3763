//! Explains which executables were not used, and how to resolve ambiguous choices.

use std::collections::BTreeMap;
use std::fmt::Write;

use super::choice::Challenge;
use super::inspect::Kind;
use super::names::Purpose;
use super::search::Candidate;
use super::{Program, Programs, list};
use crate::suite::Suite;

impl Programs {
    /// Returns the notes for a selection. `programs[i]` is the program chosen for `suites[i]`.
    pub(super) fn notes(&self, suites: &[Suite], programs: &[Option<Program>]) -> String {
        let is_used = |candidate: &Candidate| {
            self.is_configured(candidate)
                || programs
                    .iter()
                    .flatten()
                    .any(|it| it.path == candidate.path)
        };
        let mut by_reason: BTreeMap<String, Vec<&str>> = BTreeMap::new();
        for candidate in self.candidates.iter().filter(|it| !is_used(it)) {
            if let Some(reason) = self.reason(candidate, suites) {
                by_reason
                    .entry(reason)
                    .or_default()
                    .push(&candidate.display_path);
            }
        }
        let mut notes = String::new();
        for (reason, names) in by_reason {
            let _ = writeln!(notes, "Not used ({reason}): {}", names.join(", "));
        }
        let entries: Vec<String> = self
            .unconfigured(suites)
            .filter_map(|suite| self.suggestion(suite))
            .collect();
        if !entries.is_empty() {
            let action = if self.file.exists() {
                "add them to"
            } else {
                "save them as"
            };
            let _ = writeln!(
                notes,
                "\nTo choose the programs, check these lines and {action} {}:\n\n  {}",
                self.file.display(),
                entries.join("\n  ")
            );
        } else if self.unconfirmed().next().is_some()
            && let Some(suite) = self
                .unconfigured(suites)
                .find(|it| self.program(it).is_none())
        {
            let _ = writeln!(
                notes,
                "To use one of them, name it in {} with a line such as {}",
                self.file.display(),
                list::entry(suite, "./my-node")
            );
        }
        notes
    }

    /// Returns why a candidate is not used, or `None` if the candidate is not worth mentioning.
    fn reason(&self, candidate: &Candidate, suites: &[Suite]) -> Option<String> {
        let is_among = |others: Vec<&Candidate>| others.iter().any(|it| it.path == candidate.path);
        let fits = |suite: &Suite| self.fit(candidate, Challenge::of(suite)).is_some();
        let reason = match candidate.kind {
            Kind::Tool => "a build or test script",
            Kind::NotExecutable => "not executable; try chmod +x",
            Kind::Unconfirmed if candidate.is_foreign => {
                self.unconfigured(suites)
                    .find(|suite| is_among(self.possible_nodes(suite)))?;
                "its source is not here"
            }
            Kind::Unconfirmed => "not clearly a node, so it was not started",
            Kind::Node
                if self
                    .unconfigured(suites)
                    .any(|it| is_among(self.best_matches(it))) =>
            {
                "several programs fit the same challenge"
            }
            Kind::Node if suites.iter().any(fits) => "another program fits better or is newer",
            Kind::Node => match (candidate.purpose, self.probed.get(&candidate.path)) {
                (Purpose::OtherWorkload, _) => "for another workload",
                (Purpose::Challenge { .. }, _) => "for a challenge that was not selected",
                (_, Some(Ok(_))) => "did not answer the requests of any selected challenge",
                (_, Some(Err(error))) => return Some(format!("{error:#}")),
                (_, None) => "the path names no challenge",
            },
        };
        Some(reason.to_owned())
    }

    /// Returns a suggested entry with the most likely program for a challenge and its alternatives. Returns `None` if
    /// the choice is unambiguous.
    fn suggestion(&self, suite: &Suite) -> Option<String> {
        let (best_matches, possible_nodes) = (self.best_matches(suite), self.possible_nodes(suite));
        if best_matches.len() <= 1 && possible_nodes.is_empty() {
            return None;
        }
        let options = [best_matches, possible_nodes].concat();
        let (first, others) = options.split_first()?;
        // Users may save these lines without reading them. Comment out the entry if the script resembles a node only by
        // name, or if other files are equally likely.
        let has_alternative = others.iter().any(|it| !it.mentioned_challenges.is_empty());
        let is_doubtful = first.kind != Kind::Node
            && !first.is_foreign
            && (first.mentioned_challenges.is_empty() || has_alternative);
        let mut line = if is_doubtful { "# " } else { "" }.to_owned();
        line += &self.entry(suite, first);
        if !others.is_empty() {
            let names: Vec<&str> = others.iter().map(|it| &*it.display_path).collect();
            let _ = write!(line, "  # or {}", names.join(", "));
        }
        Some(line)
    }
}
