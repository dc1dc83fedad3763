//! Removes one rule at a time from the last program of a lesson's page, and checks that a command of that page notices.
//!
//! A challenge lists its rules in `tests/rules.toml`, each under the name of its page, such as `[[README]]` or
//! `[[FAILOVER]]`. `LESSON=broadcast` selects one challenge, and `RULE=text` the rules whose names contain that text.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::{env, fs};

use eddy_harness::skip::skipped;
use serde::Deserialize;

use crate::compile::compile_in_starter;
use crate::lesson_commands::{accepts, can_simulate, rejection, with_one_seed};
use crate::lesson_steps::{Command, Step, files_in, follow_lesson, is_selected};

/// The contents of a `rules.toml`. The keys are the names of pages.
#[derive(Default, Deserialize)]
pub struct Rules {
    /// The wrong answers to each page's coding exercise, as edits of the right answer.
    #[serde(default)]
    pub exercise: BTreeMap<String, Vec<Rule>>,
    #[serde(flatten)]
    pages: BTreeMap<String, Vec<Rule>>,
}

impl Rules {
    pub fn of(challenge: &Path) -> Rules {
        let file = challenge.join("tests/rules.toml");
        if !file.exists() {
            return Rules::default();
        }
        toml::from_str(&fs::read_to_string(file).unwrap()).unwrap()
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rule {
    pub name: String,
    /// Code that occurs once in the program. Its lines are not indented.
    correct: String,
    /// The code that takes its place.
    wrong: String,
    /// A part of the command that must fail, such as the name of its schedule. The last match on the page counts.
    command: String,
    /// Text that the failure's JSON report must contain, such as the message of a panic.
    pub symptom: Option<String>,
}

impl Rule {
    pub fn remove_from(&self, source: &str) -> String {
        assert_eq!(source.matches(&self.correct).count(), 1, "{}", self.name);
        let source = source.replace(&self.correct, &self.wrong);
        format!("#![allow(unused)]\n{source}")
    }

    pub fn command<'a>(&self, commands: impl IntoIterator<Item = &'a Command>) -> &'a Command {
        commands
            .into_iter()
            .filter(|command| command.line.contains(&self.command))
            .last()
            .unwrap_or_else(|| panic!("no command has `{}`", self.command))
    }

    /// Returns the line that rejects a program without this rule. That is only the command's first seed, if it suffices.
    pub fn rejecting_line(&self, program: &Path, command: &Command) -> Result<String, String> {
        let mut problem = format!("`{}` does not fail", command.line);
        for line in [with_one_seed(&command.line), command.line.clone()] {
            let Some(report) = rejection(command, &line, program) else {
                continue;
            };
            match &self.symptom {
                Some(symptom) if !report.to_string().contains(symptom) => {
                    problem = format!("`{line}` does not report \"{symptom}\": {report:#}");
                }
                _ => return Ok(line),
            }
        }
        Err(problem)
    }
}

/// Returns the steps and the rules of each page that has rules.
fn pages() -> Vec<(Vec<Step>, Vec<Rule>)> {
    let mut pages = Vec::new();
    for folder in files_in(&Path::new(env!("CARGO_MANIFEST_DIR")).join("challenges")) {
        if !is_selected(&folder) {
            continue;
        }
        for (name, rules) in Rules::of(&folder).pages {
            let page = folder.join(format!("{name}.md"));
            let steps: Vec<Step> = follow_lesson(&folder)
                .into_iter()
                .flatten()
                .filter(|step| step.page == page)
                .collect();
            assert!(!steps.is_empty(), "{page:?} has no steps");
            pages.push((steps, rules));
        }
    }
    pages
}

#[test]
fn each_rule_names_one_place_and_a_command() {
    for (steps, rules) in pages() {
        for rule in rules {
            rule.remove_from(&steps.last().unwrap().source);
            rule.command(steps.iter().flat_map(|step| &step.commands));
        }
    }
}

#[test]
#[ignore = "compiles and simulates a program for each rule"]
fn program_without_a_rule_is_rejected_by_a_command_of_its_lesson_for_release() {
    if !can_simulate() {
        return skipped("the lessons' commands need ptrace on Linux");
    }
    let selection = env::var("RULE").unwrap_or_default();
    let pages = pages();
    assert!(
        selection.is_empty()
            || pages
                .iter()
                .flat_map(|(_, rules)| rules)
                .any(|rule| rule.name.contains(&selection)),
        "no rule's name contains RULE={selection:?}"
    );
    let mut failures = Vec::new();
    for (steps, rules) in pages {
        let Step { title, source, .. } = steps.last().unwrap();
        let correct = compile_in_starter("all-rules", source);
        let mut tried = BTreeSet::new();
        for rule in rules.iter().filter(|rule| rule.name.contains(&selection)) {
            let command = rule.command(steps.iter().flat_map(|step| &step.commands));
            let program = compile_in_starter("missing-rule", &rule.remove_from(source));
            match rule.rejecting_line(&program, command) {
                Ok(line) => {
                    if tried.insert(line.clone()) && !accepts(command, &line, &correct) {
                        failures.push(format!("{title} fails `{line}`"));
                    }
                }
                Err(problem) => {
                    failures.push(format!("{title}, without \"{}\": {problem}", rule.name));
                }
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
