//! Removes one rule at a time from the last program of a lesson's page, and checks that a command of that page notices.
//!
//! A challenge lists its rules in `tests/rules.toml`, each under the name of its page, such as `[[README]]` or
//! `[[FAILOVER]]`. The rules of the step `durable`, which is a detour, are under `[[durable]]`. If no command shows a
//! rule, the lesson says so.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use serde::Deserialize;

use crate::lesson_claims::Claim;
use crate::lesson_commands::Outcome;
use crate::lesson_steps::{Command, Step, files_in, follow_lesson, page_name};

/// The contents of a `rules.toml`. The keys are the names of pages, and `durable`.
#[derive(Default, Deserialize)]
pub(crate) struct Rules {
    /// The wrong answers to each page's coding exercise, as edits of the right answer.
    #[serde(default)]
    pub exercise: BTreeMap<String, Vec<Rule>>,
    #[serde(flatten)]
    pages: BTreeMap<String, Vec<Rule>>,
}

impl Rules {
    pub(crate) fn of(challenge: &Path) -> Rules {
        let file = challenge.join("tests/rules.toml");
        if !file.exists() {
            return Rules::default();
        }
        toml::from_str(&fs::read_to_string(file).unwrap()).unwrap()
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Rule {
    name: String,
    /// Code that occurs once in the program. Its lines are not indented.
    correct: String,
    /// The code that takes its place.
    wrong: String,
    /// A part of the command that must fail, such as the name of its schedule. The last match on the page counts.
    command: String,
    /// Text that the failure's JSON report must contain, such as the message of a panic.
    symptom: Option<String>,
}

impl Rule {
    /// Returns the claim that one of `commands` rejects `source` without this rule.
    pub(crate) fn claim<'a>(
        &self,
        page: &str,
        source: &str,
        commands: impl IntoIterator<Item = &'a Command>,
    ) -> Claim {
        assert_eq!(source.matches(&self.correct).count(), 1, "{}", self.name);
        let source = source.replace(&self.correct, &self.wrong);
        let command = commands
            .into_iter()
            .filter(|command| command.line.contains(&self.command))
            .last()
            .unwrap_or_else(|| panic!("no command has `{}`", self.command));
        Claim {
            page: page.to_owned(),
            subject: format!("mistake \"{}\"", self.name),
            command: command.with_source(format!("#![allow(unused)]\n{source}")),
            outcome: Outcome::of_mistake(command),
            symptom: self.symptom.clone(),
        }
    }
}

/// Returns the steps and the rules of each page that has rules.
fn pages() -> Vec<(Vec<Step>, Vec<Rule>)> {
    let mut pages = Vec::new();
    for folder in files_in(&Path::new(env!("CARGO_MANIFEST_DIR")).join("challenges")) {
        for (name, rules) in Rules::of(&folder).pages {
            let has_these_rules = |step: &Step| {
                if step.is_detour() {
                    name == "durable"
                } else {
                    step.page.ends_with(format!("{name}.md"))
                }
            };
            let steps: Vec<Step> = follow_lesson(&folder)
                .into_iter()
                .flatten()
                .filter(has_these_rules)
                .collect();
            assert!(!steps.is_empty(), "{folder:?}: {name} has no steps");
            pages.push((steps, rules));
        }
    }
    pages
}

/// Returns the claims that each rule's command rejects the program without the rule, and accepts the one with it.
pub(crate) fn claims() -> Vec<Claim> {
    let mut claims: Vec<Claim> = Vec::new();
    for (steps, rules) in pages() {
        let last = steps.last().unwrap();
        let page = page_name(&last.page);
        let mut accepting_lines: BTreeSet<String> = last
            .commands
            .iter()
            .filter(|command| command.source == last.source)
            .map(|command| command.line.clone())
            .collect();
        for rule in rules {
            let commands = steps.iter().flat_map(|step| &step.commands);
            let mistake = rule.claim(&page, &last.source, commands);
            if accepting_lines.insert(mistake.command.line.clone()) {
                claims.push(Claim {
                    page: page.clone(),
                    subject: "the last step".to_owned(),
                    command: mistake.command.with_source(last.source.clone()),
                    outcome: Outcome::of(&mistake.command),
                    symptom: None,
                });
            }
            claims.push(mistake);
        }
    }
    claims
}

#[test]
fn each_rule_names_one_place_and_a_command() {
    assert!(!claims().is_empty());
}
