//! Checks the sentences of a stored run against its history and messages. This module reads only the files, and shares
//! no code with the explainer.
//!
//! Every event must cite a record that exists at the stated time. A sentence must also satisfy each rule whose pattern
//! it contains. A sentence of the story that counts or generalizes, but has no rule, fails the audit.

mod record;
mod rules;

use std::path::Path;

use eddy_harness::simulation::Run;
use serde_json::Value as Json;

use record::Record;
use rules::{RULES, Sentence};

const GENERALIZATIONS: [&str; 12] = [
    "never",
    "every",
    "neither",
    "none of",
    "no node",
    "no poll",
    "no request",
    "no client",
    " times,",
    " times ",
    " times)",
    " only ",
];

/// Stores a run, and asserts that its sentences are true. The run must have recorded all its messages.
pub fn assert_truthful(run: &Run) {
    let root = tempfile::tempdir().unwrap();
    let results = run.write_report(root.path()).unwrap();
    let objections = objections(results.parent().unwrap());
    assert!(
        objections.is_empty(),
        "{}\n{objections:#?}",
        run.metadata(None).description
    );
}

/// Returns a line for each sentence that the run in `directory` does not support.
pub fn objections(directory: &Path) -> Vec<String> {
    let record = Record::read(directory);
    let story = &record.results["story"];
    let mut objections = Vec::new();
    let mut check = |text: &str, source: &Json, needs_rule: bool| {
        let verdicts: Vec<bool> = RULES
            .iter()
            .filter_map(|(pattern, rule)| {
                let words = search(pattern, text)?;
                Some(rule(
                    &Sentence {
                        record: &record,
                        source,
                    },
                    &words,
                ))
            })
            .collect();
        let generalizes = GENERALIZATIONS
            .iter()
            .any(|word| text.to_lowercase().contains(word));
        if verdicts.contains(&false) {
            objections.push(format!("false: {text}"));
        } else if needs_rule && generalizes && verdicts.is_empty() {
            objections.push(format!("no rule checks: {text}"));
        }
    };
    if let Some(headline) = story["headline"].as_str() {
        // Without a cause, a headline may quote a checker, which has its own oracles.
        check(headline, story, story["cause"].is_string());
    }
    for event in items(&story["events"]) {
        check(event["text"].as_str().unwrap(), event, true);
    }
    for warning in items(&record.results["warnings"]) {
        check(
            &format!(
                "{}: {}",
                warning["kind"].as_str().unwrap(),
                warning["first"].as_str().unwrap()
            ),
            warning,
            false,
        );
    }
    let invented = items(&story["events"])
        .iter()
        .filter(|event| !record.has_event(event));
    objections.extend(invented.map(|event| format!("not recorded: {event}")));
    objections
}

fn items(list: &Json) -> &[Json] {
    list.as_array().map_or(&[], Vec::as_slice)
}

/// Finds a pattern at the start of any word, and returns what its wildcards matched. `%` is a name or a number, and `*`
/// is any text.
fn search<'t>(pattern: &str, text: &'t str) -> Option<Vec<&'t str>> {
    let later_words = text.match_indices(' ').map(|(at, _)| at + 1);
    [0].into_iter()
        .chain(later_words)
        .find_map(|at| match_start(pattern, &text[at..]))
}

fn match_start<'t>(pattern: &str, text: &'t str) -> Option<Vec<&'t str>> {
    let Some(at) = pattern.find(['%', '*']) else {
        return text.starts_with(pattern).then(Vec::new);
    };
    let text = text.strip_prefix(&pattern[..at])?;
    let split_at = |end: usize| {
        Some(
            [
                vec![text.get(..end)?],
                match_start(&pattern[at + 1..], &text[end..])?,
            ]
            .concat(),
        )
    };
    if pattern[at..].starts_with('*') {
        return (1..=text.len()).find_map(split_at);
    }
    let end = text
        .find(|c: char| !c.is_alphanumeric() && !"-_".contains(c))
        .unwrap_or(text.len());
    split_at(end).filter(|_| end > 0)
}
