//! Prompts the user to resolve ambiguous program choices, and saves the answers in `scorecard.toml`.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, BufRead, IsTerminal, Write};
use std::path::PathBuf;

use anyhow::{Context, Result, bail};
use eddy_bench::terminal::escaped;

use super::inspect::Kind;
use super::search::Candidate;
use super::{Program, Programs, list};
use crate::suite::Suite;

const HEADER: &str = "\
# The programs that `eddy scorecard` cannot find by itself, in lines such as: 3b = \"bin/gossip --interval 100\"
# Delete this file to be asked again.
";

/// The input and output streams for prompts.
pub(crate) struct Terminal<'a> {
    pub(super) input: Box<dyn BufRead + 'a>,
    pub(super) output: Box<dyn Write + 'a>,
}

impl Terminal<'_> {
    /// Returns a terminal on stdin and stderr, or `None` if either is redirected.
    pub fn of_user() -> Option<Terminal<'static>> {
        (io::stdin().is_terminal() && io::stderr().is_terminal()).then(|| Terminal {
            input: Box::new(io::stdin().lock()),
            output: Box::new(io::stderr()),
        })
    }

    /// Lists files under a heading, and returns the files that the user picks by number. The user may pick up to
    /// `max_count` files.
    fn pick<'c>(
        &mut self,
        heading: &str,
        files: &[&'c Candidate],
        max_count: usize,
    ) -> Result<Vec<&'c Candidate>> {
        writeln!(self.output, "{heading}")?;
        for (number, file) in (1..).zip(files) {
            writeln!(self.output, "{number:>3}  {}", escaped(&file.display_path))?;
        }
        let expected = if max_count == 1 {
            "a number"
        } else {
            "numbers"
        };
        loop {
            write!(self.output, "Type {expected}, or press Enter for none: ")?;
            self.output.flush()?;
            let mut line = String::new();
            if self.input.read_line(&mut line)? == 0 {
                bail!("the input ended before the question was answered");
            }
            let picked: Option<Vec<&Candidate>> = match line.trim().to_lowercase().as_str() {
                "y" | "yes" if files.len() == 1 => Some(files.to_vec()),
                "n" | "no" | "none" => Some(Vec::new()),
                numbers => numbers
                    .split([' ', ','])
                    .filter(|word| !word.is_empty())
                    .map(|word| {
                        files
                            .get(word.parse::<usize>().ok()?.checked_sub(1)?)
                            .copied()
                    })
                    .collect(),
            };
            if let Some(picked) = picked.filter(|picked| picked.len() <= max_count) {
                writeln!(self.output)?;
                return Ok(picked);
            }
            writeln!(self.output, "Expected {expected} from the list.")?;
        }
    }
}

impl Programs {
    /// Asks which unconfirmed files are nodes, and which program to use if several fit. Creates `scorecard.toml` if
    /// there were any questions, so that they are asked only once.
    ///
    /// # Errors
    ///
    /// Returns an error if the terminal was closed.
    pub(super) fn interview(&mut self, suites: &[Suite], mut terminal: Terminal<'_>) -> Result<()> {
        let files_to_confirm = self.files_to_confirm(suites);
        let has_tie = suites.iter().any(|it| self.best_matches(it).len() > 1);
        if files_to_confirm.is_empty() && !has_tie {
            return Ok(());
        }
        let mut confirmed = BTreeSet::new();
        if !files_to_confirm.is_empty() {
            let heading = "Which of these files are your nodes? Eddy will start them many times.";
            let picked = terminal.pick(heading, &files_to_confirm, files_to_confirm.len())?;
            confirmed.extend(picked.into_iter().map(|file| file.path.clone()));
        }
        for file in &mut self.candidates {
            if confirmed.contains(&file.path) {
                file.kind = Kind::Node;
            }
        }
        if !confirmed.is_empty() {
            self.probe_unnamed_nodes();
        }
        let text = self.choose(suites, &confirmed, &mut terminal)?;
        let file = self.file.display();
        match File::create_new(&self.file).and_then(|mut it| it.write_all(text.as_bytes())) {
            Ok(()) => writeln!(terminal.output, "Saved your answers in {file}."),
            Err(error) => writeln!(
                terminal.output,
                "Cannot save your answers in {file}: {error}"
            ),
        }
        .context("the terminal")
    }

    /// Returns the unconfirmed files to ask about. If no challenge has a node or a likely file, returns all unconfirmed
    /// files.
    fn files_to_confirm(&self, suites: &[Suite]) -> Vec<&Candidate> {
        let mut files_to_confirm: Vec<&Candidate> = suites
            .iter()
            .flat_map(|it| self.possible_nodes(it))
            .collect();
        if files_to_confirm.is_empty() && suites.iter().all(|it| self.best_matches(it).is_empty()) {
            files_to_confirm.extend(self.unconfirmed());
        }
        files_to_confirm.sort_by_key(|file| &file.display_path);
        files_to_confirm.dedup_by_key(|file| &file.display_path);
        files_to_confirm
    }

    /// Prompts for each selected challenge that has several matching nodes, and returns the contents of
    /// `scorecard.toml`. The file records every choice that Eddy would not make automatically, even for unselected
    /// challenges.
    fn choose(
        &mut self,
        selected: &[Suite],
        confirmed: &BTreeSet<PathBuf>,
        terminal: &mut Terminal<'_>,
    ) -> Result<String> {
        let mut text = HEADER.to_owned();
        for suite in Suite::official() {
            let key = list::keys(&suite)[0];
            let chosen = match &self.best_matches(&suite)[..] {
                [only] if confirmed.contains(&only.path) => Some(*only),
                several @ [_, _, ..] if selected.iter().any(|it| it.name == suite.name) => {
                    let heading = format!("Which is your program for {key} {}?", suite.bin);
                    terminal.pick(&heading, several, 1)?.pop()
                }
                _ => None,
            };
            if let Some(node) = chosen {
                text += &format!("{}\n", self.entry(&suite, node));
                let program = Program::from(node);
                self.configured.insert(key.to_owned(), program);
            }
        }
        Ok(text)
    }
}
