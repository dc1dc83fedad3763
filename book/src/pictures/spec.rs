//! The runs that a lesson names.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use eddy_bench::simulation::Run;
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::exchange::Exchange;
use super::lines::Lines;
use super::logs::Logs;
use super::slots::Slots;
use crate::Question;
use crate::answer::perform;

/// The content of a `lesson.toml`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Spec {
    #[serde(rename = "run")]
    pub runs: Vec<LessonRun>,
    /// The site generator reads and checks the steps.
    #[serde(default, rename = "step")]
    _steps: IgnoredAny,
}

/// A run. What it leaves open is as the catalog has it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct LessonRun {
    /// The name by which `make lesson-NAME RUN=…` selects the run; by default that of its step.
    name: Option<String>,
    pub step: String,
    /// The verdict that the lesson claims: `valid`, `invalid` or `unknown`.
    pub expect: Option<String>,
    /// A later step that the lesson claims is valid in the same scenario.
    pub fixed_by: Option<String>,
    pub seed: Option<u64>,
    pub nodes: Option<usize>,
    pub rate: Option<f64>,
    pub latency_ms: Option<u64>,
    pub seconds: Option<u64>,
    /// The number of clients; by default one for each node.
    pub clients: Option<usize>,
    /// Options of the workload, such as `load`.
    #[serde(default)]
    pub options: BTreeMap<String, String>,
    /// The lines of a [schedule](eddy_bench::steering).
    #[serde(default)]
    pub commands: String,
    /// Faults at random times, by the names that `eddy test --nemesis` takes.
    #[serde(default)]
    pub faults: Vec<String>,
    /// The fraction of operations that must succeed: `total`, or a number from 0 to 1.
    pub availability: Option<String>,
    /// Sentences of the README, with names of figures in braces.
    #[serde(default)]
    pub says: Vec<String>,
    pub picture: Option<Picture>,
    pub logs: Option<Logs>,
    pub slots: Option<Slots>,
    pub lines: Option<Lines>,
    pub exchange: Option<Exchange>,
}

/// A picture of how a value travels.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Picture {
    pub file: String,
    /// What the picture shows, for those who do not see it.
    pub title: String,
    pub follow: Follow,
    /// The nodes from top to bottom. What follows the name of a node is a note below it: `n0 the hub`.
    pub lanes: Vec<String>,
    /// How long before the request of the client the picture begins.
    #[serde(default)]
    pub before_ms: u32,
    /// How long after that request it ends.
    pub until_ms: u32,
}

/// The value that a picture follows: the first one that a client sends to a node from a time on.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Follow {
    pub node: String,
    /// The time in seconds since the history began.
    pub from: f64,
}

impl Spec {
    /// Reads the `lesson.toml` in the folder of a challenge.
    pub fn read(folder: &Path) -> Result<Spec, String> {
        let path = folder.join("lesson.toml");
        let in_file = |problem: String| format!("{}: {problem}", path.display());
        let text = fs::read_to_string(&path).map_err(|error| in_file(error.to_string()))?;
        toml::from_str(&text).map_err(|error| in_file(error.to_string()))
    }
}

impl LessonRun {
    pub fn name(&self) -> &str {
        self.name.as_deref().unwrap_or(&self.step)
    }

    /// Simulates this scenario with the nodes of `step`.
    pub fn simulate(&self, challenge: &str, step: &str) -> Result<Run, String> {
        let question = Question {
            challenge: challenge.to_owned(),
            step: Some(step.to_owned()),
            seed: self.seed,
            nodes: self.nodes,
            rate: self.rate,
            latency_ms: self.latency_ms,
            seconds: self.seconds,
            commands: self.commands.clone(),
            faults: self.faults.clone(),
            concurrency: self.clients,
            availability: self.availability.clone(),
            options: self.options.clone(),
            ..Question::default()
        };
        perform(&question.complete()?)
    }
}
