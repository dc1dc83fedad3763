//! The parameters of a run, which are written to `test.json` before the run starts.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::ZonedDateTime;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use crate::run::check::Availability;
use crate::run::workload::{Settings, Workload};
use crate::tools::seed::Seed;

/// The parameters of a run. They are sufficient to check the history later and to identify the run.
///
/// This struct is stored in `test.json`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct RunRecord {
    /// The name of the workload.
    pub workload: String,
    /// The date and time at which the run started, including the UTC offset.
    pub started: String,
    /// The version of Eddy that performed the run. It is empty if Maelstrom performed the run.
    pub eddy: String,
    /// A one-line, human-readable description of the run.
    #[serde(default)]
    pub description: String,
    /// The label given with `--label`.
    pub label: Option<String>,
    /// The command that reproduces the run.
    pub command: Option<String>,
    /// The node program and its arguments; empty for simulated nodes.
    #[serde(default)]
    pub program: Vec<String>,
    /// A fingerprint of the node program, if known. It distinguishes one build of the program from another.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub program_stamp: Option<String>,
    /// The random seed. It is meaningless for a Maelstrom run; see [`known_seed`](RunRecord::known_seed).
    pub seed: u64,
    /// The names of the nodes.
    pub nodes: Vec<String>,
    /// The number of client threads.
    pub concurrency: usize,
    /// The number of operations per second, summed over all clients.
    pub rate: f64,
    /// The length of the main phase (the period in which clients send generated operations), in seconds.
    pub time_limit_s: f64,
    /// The mean latency between servers, in milliseconds.
    pub latency_ms: f64,
    /// The latency distribution, such as `exponential`.
    pub latency_dist: Option<String>,
    /// The kinds of faults to inject, such as `partition`.
    #[serde(default)]
    pub faults: Vec<String>,
    /// The mean time between faults, in seconds.
    pub fault_interval_s: Option<f64>,
    /// The fraction of operations that must succeed: a number from 0 to 1, or `total` for all operations.
    pub availability: Option<String>,
    /// The workload-specific options, by name.
    #[serde(default)]
    pub options: BTreeMap<String, String>,
}

impl RunRecord {
    /// Creates the record of a run that starts now. The fields that `settings` does not cover, such as the program, the
    /// latency distribution and the faults, are left empty.
    pub fn new(workload: &str, settings: &Settings, seed: Seed) -> RunRecord {
        let options = settings.options.iter();
        RunRecord {
            workload: workload.to_owned(),
            started: ZonedDateTime::now()
                .strftime("%Y-%m-%dT%H:%M:%S%:z")
                .to_string(),
            eddy: env!("CARGO_PKG_VERSION").to_owned(),
            seed: seed.0,
            nodes: settings.nodes.clone(),
            concurrency: settings.concurrency,
            rate: settings.rate,
            time_limit_s: settings.time_limit.as_secs_f64(),
            latency_ms: settings.latency.as_secs_f64() * 1000.0,
            availability: settings.availability.map(|required| match required {
                Availability::Total => "total".to_owned(),
                Availability::Fraction(fraction) => fraction.to_string(),
            }),
            options: options
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .collect(),
            ..RunRecord::default()
        }
    }

    /// Returns the seed, or `None` for a Maelstrom run.
    pub fn known_seed(&self) -> Option<u64> {
        (!self.eddy.is_empty()).then_some(self.seed)
    }

    /// Returns the settings that are needed to check the run's history. If the workload rejects the stored value of an
    /// option, the option keeps its default. This can happen if another version of Eddy wrote the record.
    pub fn settings(&self, workload: &dyn Workload) -> Settings {
        let mut settings = Settings {
            rate: self.rate,
            concurrency: self.concurrency,
            latency: duration_from_secs(self.latency_ms / 1000.0),
            time_limit: duration_from_secs(self.time_limit_s),
            availability: self
                .availability
                .as_ref()
                .and_then(|text| text.parse().ok()),
            ..Settings::new(workload, self.nodes.clone())
        };
        for spec in workload.options() {
            if let Some(value) = self.options.get(&*spec.name)
                && spec.accept(value).is_ok()
            {
                settings.options.set(spec.name, value);
            }
        }
        settings
    }

    /// Describes the faults, as in `partition,kill every 10 s`. Returns `None` if there are no faults.
    pub(super) fn describe_faults(&self) -> Option<String> {
        let faults = self.faults.join(",");
        if faults.is_empty() {
            return None;
        }
        Some(match self.fault_interval_s {
            Some(interval) => format!("{faults} every {interval} s"),
            None => faults,
        })
    }

    /// Returns all options of the run as name-value pairs. The common options come first, followed by the
    /// workload-specific options. If two runs have the same program and options, any difference between them is due to
    /// randomness.
    pub fn options(&self) -> Vec<(String, String)> {
        let faults = self.describe_faults().unwrap_or("none".to_owned());
        let distribution = self.latency_dist.as_deref().unwrap_or("constant");
        let common_options = [
            ("program", self.program.join(" ")),
            ("nodes", describe_nodes(&self.nodes)),
            ("concurrency", self.concurrency.to_string()),
            ("rate", self.rate.to_string()),
            ("time-limit", format!("{} s", self.time_limit_s)),
            ("latency", format!("{} ms {distribution}", self.latency_ms)),
            ("nemesis", faults),
            (
                "availability",
                self.availability.clone().unwrap_or("–".to_owned()),
            ),
        ];
        let common_options = common_options.map(|(name, value)| (name.to_owned(), value));
        common_options
            .into_iter()
            .chain(self.options.clone())
            .collect()
    }

    pub(super) fn to_json(&self) -> Json {
        serde_json::to_value(self).unwrap_or_else(|error| json!({ "error": error.to_string() }))
    }
}

/// Converts seconds to a duration. Returns zero if the number is negative or otherwise invalid.
fn duration_from_secs(seconds: f64) -> Duration {
    Duration::try_from_secs_f64(seconds).unwrap_or_default()
}

/// Formats the number of nodes, followed by their names. A long list of names is abbreviated.
fn describe_nodes(names: &[String]) -> String {
    match names {
        [] => "–".to_owned(),
        [first, .., last] if names.len() > 5 => format!("{} ({first} to {last})", names.len()),
        names => format!("{} ({})", names.len(), names.join(",")),
    }
}
