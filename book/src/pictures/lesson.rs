//! Runs a lesson's scenarios, checks its claims, and generates its pictures and the generated parts of its README.

use std::collections::BTreeMap;
use std::convert::identity;
use std::fs;
use std::path::Path;

use eddy_bench::simulation::Run;

use super::blocks::{self, Command};
use super::replay::Report;
use super::scene::Scene;
use super::spec::{Claim, LessonRun, Spec};
use super::{attack, draw, items, metrics};
use crate::network::Network;

/// The phrase that a README must contain if one of its runs does not use the network model of the official tests.
const INDEPENDENT_DELIVERY_PHRASE: &str = "delivered independently";

/// The expected contents of a lesson's files.
pub struct Lesson {
    /// The README, with current metrics, output and code excerpts.
    pub readme: String,
    /// The name and the content of each picture.
    pub pictures: Vec<(String, String)>,
    /// A line for each run, with its metrics.
    pub figures: Vec<String>,
}

/// The reports of all checked runs, keyed by run name and step name.
type Reports = BTreeMap<(String, String), Report>;

impl Lesson {
    /// Simulates the runs of the challenge in this folder. Returns `None` if the folder has no `lesson.toml`.
    ///
    /// # Errors
    ///
    /// Returns an error if a run cannot be simulated or contradicts a claim, or if the README names code that does not
    /// exist or has a command whose verdict `lesson.toml` does not state. The message has one paragraph per problem.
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
        let challenge = &*folder.file_name().unwrap_or_default().to_string_lossy();
        let mut reports = Reports::new();
        let mut problems = Vec::new();
        for run in &spec.runs {
            if run.network() == Network::Independent
                && !lesson.mentions(INDEPENDENT_DELIVERY_PHRASE)
            {
                problems.push(format!(
                    "{challenge}: run {} is not on Maelstrom's network, so the README must say \"{INDEPENDENT_DELIVERY_PHRASE}\"",
                    run.name()
                ));
            }
            let earlier_problems = problems.len();
            for claim in run.claims() {
                match lesson.check(challenge, run, &claim) {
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
            if run.overwrite.is_some() && problems.len() > earlier_problems {
                problems.push(attack::replacement(challenge, run).unwrap_or_else(identity));
            }
        }
        if !problems.is_empty() {
            return Err(problems.join("\n\n"));
        }
        lesson
            .fill_blocks(folder, |command| {
                let command = Command::parse(command, challenge)?;
                report_of(&command, &spec, &reports)
            })
            .map_err(|problem| format!("{challenge}/README.md: {problem}"))?;
        Ok(Some(lesson))
    }

    fn mentions(&self, words: &str) -> bool {
        self.readme.replace('\n', " ").contains(words)
    }

    /// Simulates one step in a scenario, checks the lesson's claims about it, and records its metrics and pictures.
    fn check(&mut self, challenge: &str, run: &LessonRun, claim: &Claim) -> Result<Report, String> {
        let outcome = run.simulate(challenge, &claim.step)?;
        let report = Report::of(challenge, run, &claim.step, &outcome);
        let printed = report.to_string();
        let verdict = outcome.verdict().name();
        if verdict != claim.expect {
            return Err(format!("expected {}, but got\n{printed}", claim.expect));
        }
        let mut rest = &*printed;
        for part in &claim.prints {
            (_, rest) = rest.split_once(part).ok_or_else(|| {
                format!("expected {part}, after any earlier `prints` entries, in\n{printed}")
            })?;
        }
        let values = metrics::of(&outcome);
        for sentence in &claim.says {
            self.readme = metrics::fill(&self.readme, sentence, &values)?;
        }
        if claim.step == run.step {
            self.figures.push(metrics::line(run.name(), &values));
            self.draw(run, &outcome)?;
        }
        Ok(report)
    }

    fn draw(&mut self, run: &LessonRun, outcome: &Run) -> Result<(), String> {
        let mut add = |file: &str, svg| self.pictures.push((file.to_owned(), svg));
        if let Some(picture) = &run.picture {
            let scene = Scene::of(outcome, picture)?;
            add(&picture.file, draw::draw(&scene, &picture.title));
        }
        if let Some(logs) = &run.logs {
            add(&logs.file, logs.draw(outcome)?);
        }
        if let Some(overwrite) = &run.overwrite {
            add(&overwrite.file, overwrite.draw(outcome)?);
        }
        if let Some(slots) = &run.slots {
            add(&slots.file, slots.draw(outcome)?);
        }
        if let Some(lines) = &run.lines {
            add(&lines.file, lines.draw(outcome)?);
        }
        if let Some(exchange) = &run.exchange {
            add(&exchange.file, exchange.draw(outcome)?);
        }
        Ok(())
    }

    /// Regenerates the README's code and output blocks. Fails if a command in the README has no checked run.
    fn fill_blocks<'r>(
        &mut self,
        folder: &Path,
        report_of: impl Fn(&str) -> Result<&'r Report, String>,
    ) -> Result<(), String> {
        for command in blocks::commands(&self.readme) {
            report_of(command)?;
        }
        self.readme = blocks::rewrite(&self.readme, |info, content| {
            let words: Vec<&str> = info.split_whitespace().collect();
            match words[..] {
                ["rust", file, ref names @ ..] => code(&folder.join(file), names).map(Some),
                ["console"] | ["console", "all"] => {
                    let prompt = content.lines().next().unwrap_or_default();
                    let report = report_of(prompt.trim_start_matches("$ "))?;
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
        })?;
        Ok(())
    }
}

fn read(path: &Path) -> Result<String, String> {
    fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))
}

/// Returns these items of a source file, separated by empty lines.
fn code(file: &Path, names: &[&str]) -> Result<String, String> {
    if names.is_empty() {
        return Err(format!("the block of {} names no item", file.display()));
    }
    let source = read(file)?;
    let items: Vec<String> = names
        .iter()
        .map(|name| items::extract(&source, name))
        .collect::<Result<_, _>>()
        .map_err(|problem| format!("{}: {problem}", file.display()))?;
    Ok(items.join("\n\n"))
}

fn report_of<'r>(
    command: &Command<'_>,
    spec: &Spec,
    reports: &'r Reports,
) -> Result<&'r Report, String> {
    let run = spec.run(command.run)?;
    let step = command.step.unwrap_or(&run.step);
    let key = (run.name().to_owned(), step.to_owned());
    reports.get(&key).ok_or_else(|| {
        format!(
            "lesson.toml claims no verdict for RUN={} STEP={step}; add `fixed-by` or a [[run.variant]]",
            run.name()
        )
    })
}
