//! Runs a lesson's scenarios, checks the lesson's claims, draws its pictures, and updates the generated parts of its
//! README.
//!
//! Each `[[run]]` table in `lesson.toml` defines one scenario, which the code calls a *run*. A *step* is one of the
//! lesson's node implementations. A *claim* states the expected verdict and output for one step in one scenario.

use std::collections::BTreeMap;
use std::convert::identity;
use std::fs;
use std::path::Path;

use eddy_harness::simulation::Run;

use super::blocks::{self, Command};
use super::replay::Report;
use super::scene::Scene;
use super::spec::{Claim, LessonRun, Spec};
use super::{attack, draw, items, metrics};
use crate::network::Network;

/// A phrase that the README must contain if any of the lesson's runs uses `Network::Independent`. On that network, each
/// message arrives after its own latency. On Maelstrom's network, a message also delays later messages to the same
/// node.
const INDEPENDENT_DELIVERY_PHRASE: &str = "delivered independently";

/// The expected contents of a lesson's files.
pub struct Lesson {
    /// The README, with current metrics, output and code excerpts.
    pub readme: String,
    /// The name and the text of each other generated file: the pictures, and any further pages of the lesson.
    pub pictures: Vec<(String, String)>,
    /// The metrics (numeric results), with one line of text for each run.
    pub figures: Vec<String>,
}

/// The reports of all checked runs, keyed by run name and step name.
type Reports = BTreeMap<(String, String), Report>;

impl Lesson {
    /// Simulates the runs of the lesson in `folder`. Returns `None` if the folder has no `lesson.toml`.
    ///
    /// # Errors
    ///
    /// Returns an error if a run cannot be simulated, or if its result differs from what `lesson.toml` claims. Also
    /// returns an error if the README refers to missing code, or shows a command for which `lesson.toml` has no claim.
    /// The error message has one paragraph per problem.
    pub fn of(folder: &Path) -> Result<Option<Lesson>, String> {
        if !folder.join("lesson.toml").exists() {
            return Ok(None);
        }
        let spec = Spec::read(folder)?;
        let mut lesson = Lesson {
            readme: read(&folder.join("README.md"))?,
            pictures: Vec::new(),
            figures: Vec::new(),
        };
        for page in &spec.pages {
            let text = read(&folder.join(page))?;
            lesson.pictures.push((page.clone(), text));
        }
        let challenge = &*folder.file_name().unwrap_or_default().to_string_lossy();
        let mut reports = Reports::new();
        let mut problems = Vec::new();
        for run in &spec.runs {
            if run.network() == Network::Independent
                && !lesson.readme_contains(INDEPENDENT_DELIVERY_PHRASE)
            {
                problems.push(format!(
                    "{challenge}: run {} is not on Maelstrom's network, so the README must say \"{INDEPENDENT_DELIVERY_PHRASE}\"",
                    run.name()
                ));
            }
            let previous_problem_count = problems.len();
            for claim in run.claims() {
                match lesson.check_claim(challenge, run, &claim) {
                    Ok(report) => {
                        reports.insert((run.name().to_owned(), claim.step), report);
                    }
                    Err(problem) => problems.push(format!(
                        "{challenge}, RUN={} STEP={}: {problem}",
                        run.name(),
                        claim.step
                    )),
                }
            }
            // `run.overwrite` is a picture that shows how a committed log entry gets overwritten. A run with such a
            // picture replays a stored sequence of faults, and after a code change that sequence may no longer have the
            // same effect. If any claim about the run failed, search for a new sequence.
            if run.overwrite.is_some() && problems.len() > previous_problem_count {
                problems.push(attack::suggest_replacement(challenge, run).unwrap_or_else(identity));
            }
        }
        if !problems.is_empty() {
            return Err(problems.join("\n\n"));
        }
        let fill = |page: &str, text: &str| {
            fill_blocks(text, folder, |command| {
                let command = Command::parse(command, challenge)?;
                find_report(&command, &spec, &reports)
            })
            .map_err(|problem| format!("{challenge}/{page}: {problem}"))
        };
        lesson.readme = fill("README.md", &lesson.readme)?;
        for (page, text) in lesson.further_pages() {
            *text = fill(page, text)?;
        }
        Ok(Some(lesson))
    }

    /// Returns the name and the text of each page other than the README.
    fn further_pages(&mut self) -> impl Iterator<Item = &mut (String, String)> {
        self.pictures
            .iter_mut()
            .filter(|(name, _)| name.ends_with(".md"))
    }

    /// Updates the numbers in a sentence, on whichever page has it.
    fn update_sentence(&mut self, sentence: &str, values: &[(String, f64)]) -> Result<(), String> {
        for (_, text) in self.further_pages() {
            if let Ok(updated) = metrics::update_sentence(text, sentence, values) {
                *text = updated;
                return Ok(());
            }
        }
        self.readme = metrics::update_sentence(&self.readme, sentence, values)?;
        Ok(())
    }

    fn readme_contains(&self, phrase: &str) -> bool {
        self.readme.replace('\n', " ").contains(phrase)
    }

    /// Runs the scenario with the claim's step, and checks the verdict and the output against the claim. `claim.says`
    /// lists the README sentences that quote metrics, and this method updates the numbers in those sentences. If the
    /// claim is about the scenario's default step (`run.step`), also records the metrics and draws the pictures.
    fn check_claim(
        &mut self,
        challenge: &str,
        run: &LessonRun,
        claim: &Claim,
    ) -> Result<Report, String> {
        let outcome = run.simulate(challenge, &claim.step)?;
        let report = Report::new(challenge, run, &claim.step, &outcome);
        let output = report.to_string();
        let verdict = outcome.verdict().name();
        if verdict != claim.expect {
            return Err(format!("expected {}, but got\n{output}", claim.expect));
        }
        let mut rest = &*output;
        for expected_text in &claim.prints {
            (_, rest) = rest.split_once(expected_text).ok_or_else(|| {
                format!(
                    "expected {expected_text}, after any earlier `prints` entries, in\n{output}"
                )
            })?;
        }
        let values = metrics::compute(&outcome);
        for sentence in &claim.says {
            self.update_sentence(sentence, &values)?;
        }
        if claim.step == run.step {
            self.figures.push(metrics::format_line(run.name(), &values));
            self.draw_pictures(challenge, run, &outcome)?;
        }
        Ok(report)
    }

    fn draw_pictures(
        &mut self,
        challenge: &str,
        run: &LessonRun,
        outcome: &Run,
    ) -> Result<(), String> {
        let mut add_picture = |file: &str, svg| self.pictures.push((file.to_owned(), svg));
        if let Some(picture) = &run.picture {
            let scene = Scene::from_run(outcome, picture)?;
            add_picture(&picture.file, draw::draw(&scene, &picture.title));
        }
        if let Some(logs) = &run.logs {
            add_picture(&logs.file, logs.draw(outcome)?);
        }
        if let Some(overwrite) = &run.overwrite {
            add_picture(&overwrite.file, overwrite.draw(outcome)?);
        }
        if let Some(slots) = &run.slots {
            let simulate = |step: &str| run.simulate(challenge, step);
            add_picture(&slots.file, slots.draw(outcome, simulate)?);
        }
        if let Some(lines) = &run.lines {
            add_picture(&lines.file, lines.draw(outcome)?);
        }
        if let Some(exchange) = &run.exchange {
            add_picture(&exchange.file, exchange.draw(outcome)?);
        }
        if let Some(replicas) = &run.replicas {
            add_picture(&replicas.file, replicas.draw(outcome)?);
        }
        if let Some(shared_log) = &run.shared_log {
            add_picture(&shared_log.file, shared_log.draw(outcome)?);
        }
        if let Some(tree) = &run.tree {
            add_picture(&tree.file, tree.draw(outcome)?);
        }
        Ok(())
    }
}

/// Regenerates a page's fenced blocks of code and console output, and checks that its JSON blocks parse. Fails
/// if the page shows a `make lesson-NAME` command whose run and step have no claim.
fn fill_blocks<'r>(
    page: &str,
    folder: &Path,
    find_report: impl Fn(&str) -> Result<&'r Report, String>,
) -> Result<String, String> {
    for command in blocks::commands(page) {
        find_report(command)?;
    }
    blocks::rewrite(page, |fence_label, content| {
        let words: Vec<&str> = fence_label.split_whitespace().collect();
        match words[..] {
            ["rust", file, "impl", name, "for", owner, ref names @ ..] => {
                let header = format!("{name} for {owner}");
                extract_methods(&folder.join(file), &header, owner, names).map(Some)
            }
            ["rust", file, "impl", owner, ref names @ ..] => {
                extract_methods(&folder.join(file), owner, owner, names).map(Some)
            }
            ["rust", file, ref names @ ..] => extract_items(&folder.join(file), names).map(Some),
            ["console"] | ["console", "all"] => {
                let prompt = content.lines().next().unwrap_or_default();
                let report = find_report(prompt.trim_start_matches("$ "))?;
                Ok(Some(if words.contains(&"all") {
                    format!("{prompt}\n{report}")
                } else {
                    format!("{prompt}\n...\n{}", report.conclusion)
                }))
            }
            ["json"] => serde_json::Deserializer::from_str(content)
                .into_iter::<serde_json::Value>()
                .try_for_each(|value| value.map(drop))
                .map(|()| None)
                .map_err(|error| format!("{error} in the block\n{content}")),
            _ => Ok(None),
        }
    })
}

fn read(path: &Path) -> Result<String, String> {
    fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))
}

/// Returns the named items from a source file, separated by blank lines. Without names, returns the whole file except
/// for the module's doc comment.
fn extract_items(file: &Path, names: &[&str]) -> Result<String, String> {
    let source = read(file)?;
    if names.is_empty() {
        let code: Vec<&str> = source
            .lines()
            .skip_while(|line| line.starts_with("//!") || line.is_empty())
            .collect();
        return Ok(code.join("\n"));
    }
    let items: Vec<String> = names
        .iter()
        .map(|name| match name.split_once('=') {
            Some((name, shown_as)) => items::extract(&source, name).map(|item| {
                item.replacen(&format!("struct {name}"), &format!("struct {shown_as}"), 1)
            }),
            None => items::extract(&source, name),
        })
        .collect::<Result<_, _>>()
        .map_err(|problem| format!("{}: {problem}", file.display()))?;
    Ok(items.join("\n\n"))
}

/// Returns the block `impl HEADER` with the named methods of the type `owner`.
fn extract_methods(
    file: &Path,
    header: &str,
    owner: &str,
    names: &[&str],
) -> Result<String, String> {
    let paths: Vec<String> = names
        .iter()
        .map(|name| format!("{owner}::{name}"))
        .collect();
    let paths: Vec<&str> = paths.iter().map(String::as_str).collect();
    let mut block = format!("impl {header} {{\n");
    for line in extract_items(file, &paths)?.lines() {
        if !line.is_empty() {
            block.push_str("    ");
        }
        block.push_str(line);
        block.push('\n');
    }
    Ok(block + "}")
}

fn find_report<'r>(
    command: &Command<'_>,
    spec: &Spec,
    reports: &'r Reports,
) -> Result<&'r Report, String> {
    let run = spec.find_run(command.run)?;
    let step = command.step.unwrap_or(&run.step);
    let key = (run.name().to_owned(), step.to_owned());
    reports.get(&key).ok_or_else(|| {
        format!(
            "lesson.toml claims no verdict for RUN={} STEP={step}; add `fixed-by` or a [[run.variant]]",
            run.name()
        )
    })
}
