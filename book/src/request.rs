//! The interactive book starts a simulated run by sending a request. This module defines that request, validates it,
//! and fills in its defaults.

use std::collections::BTreeMap;
use std::time::Duration;

use eddy_harness::check::Availability;
use eddy_harness::nemesis::Faults;
use eddy_harness::simulation::Reduction;
use eddy_harness::steering::{Additions, Schedule};
use serde::{Deserialize, Serialize};

use crate::catalog::{self, Challenge, Setting, Step};
use crate::network::Network;

/// The maximum number of nodes. A larger run would keep the book's reader waiting too long.
const MAX_NODES: usize = 50;

/// The maximum rate, in operations per second.
const MAX_RATE: f64 = 1000.0;

/// The maximum latency, in milliseconds.
const MAX_LATENCY_MS: u64 = 10_000;

/// The maximum duration of the main phase, in seconds. The main phase is the part of a run in which clients send
/// requests.
const MAX_SECONDS: u64 = 120;

/// The latest time of an added command, in seconds. The run waits for the command, so a later one would keep the reader
/// waiting too long. `edits.js` has the same number.
const MAX_ADDED_AT: u64 = 180;

/// The maximum number of client threads.
const MAX_CLIENTS: usize = 1000;

/// A request for a simulated run. Most omitted fields get their defaults from the [`catalog`], which lists the
/// challenges and the steps of their lessons.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RunRequest {
    /// The name of the challenge, such as `broadcast`.
    pub challenge: String,
    /// The name of the lesson step, which selects the node implementation. Defaults to the last step.
    #[serde(default)]
    pub step: Option<String>,
    /// The random seed; 1 by default.
    #[serde(default)]
    pub seed: Option<u64>,
    /// The number of nodes.
    #[serde(default)]
    pub nodes: Option<usize>,
    /// The total request rate of all clients, in operations per second. At rate 0, clients send no random requests.
    /// They send only the requests that come from `commands` or from the fault named `adversary`.
    #[serde(default)]
    pub rate: Option<f64>,
    /// The one-way latency between nodes, in milliseconds.
    #[serde(default)]
    pub latency_ms: Option<u64>,
    /// The duration of the main phase, in seconds.
    #[serde(default)]
    pub seconds: Option<u64>,
    /// A [schedule](eddy_harness::steering) with one timed command per line. For example, a command can kill a node or
    /// send a client request.
    #[serde(default)]
    pub commands: String,
    /// More commands, in the same format. Unlike `commands`, they [change only what follows them](Additions).
    #[serde(default)]
    pub added: String,
    /// The time in microseconds up to which operations and faults are generated, within the limit of `seconds`. A request
    /// that changes the commands of an earlier run takes it from that run's response, so that both have the same load.
    #[serde(default)]
    pub load_end: Option<u64>,
    /// The faults to inject at random times, such as `partition`. The names are the same as for `eddy test --nemesis`.
    #[serde(default)]
    pub faults: Vec<String>,
    /// The number of client threads. The workload determines the default.
    #[serde(default)]
    pub concurrency: Option<usize>,
    /// The fraction of operations that must succeed: either a number from 0 to 1, or the word `total`, which means all
    /// operations.
    #[serde(default)]
    pub availability: Option<String>,
    /// Workload options, such as `consistency-models`.
    #[serde(default)]
    pub options: BTreeMap<String, String>,
    /// Whether the caller brings its own node implementation. If so, the caller exchanges messages with the simulation
    /// through a [`Conversation`](crate::Conversation), and `step` only determines the defaults of the other fields.
    #[serde(default)]
    pub own: bool,
    /// Whether the response should omit the recorded messages and node states.
    #[serde(default)]
    pub brief: bool,
}

/// A validated [`RunRequest`] with all defaults filled in.
pub(crate) struct ResolvedRequest {
    pub challenge: Challenge,
    pub step: Step,
    pub seed: u64,
    /// The number of nodes, the request rate, the latency and the duration.
    pub setting: Setting,
    pub commands: Schedule,
    pub added: Additions,
    pub faults: Vec<String>,
    pub concurrency: Option<usize>,
    pub availability: Option<Availability>,
    /// The workload options from the challenge and from the request, as `(name, value)` pairs.
    pub options: Vec<(String, String)>,
    pub brief: bool,
    /// Whether the run records the states that the nodes report.
    pub watches_states: bool,
    /// If the request replays a minimized run, this field lists the operations and faults to keep. The *shrinker*
    /// minimizes a failing run by removing all operations and faults that the failure does not need.
    pub reduction: Option<Reduction>,
}

impl ResolvedRequest {
    /// Sets `reduction` by parsing `token`, the string that the shrinker prints to identify a minimized run.
    pub(crate) fn with_shrink_token(self, token: Option<&str>) -> Result<ResolvedRequest, String> {
        let reduction = token.map(str::parse).transpose();
        Ok(ResolvedRequest {
            reduction: reduction.map_err(|problem| format!("shrunk: {problem}"))?,
            ..self
        })
    }
}

impl RunRequest {
    /// Creates a request for the last step of a challenge, with default settings.
    pub fn for_challenge(challenge: &str) -> RunRequest {
        RunRequest {
            challenge: challenge.to_owned(),
            ..RunRequest::default()
        }
    }

    pub(crate) fn resolve(&self, network: Network) -> Result<ResolvedRequest, String> {
        let mut challenge = catalog::challenge(&self.challenge)?;
        let step = challenge.take_step(self.step.as_deref())?;
        let defaults = step.setting;
        let setting = Setting {
            nodes: value_in_range("nodes", self.nodes, defaults.nodes, 1..=MAX_NODES)?,
            rate: match self.rate {
                Some(0.0) => 0.0,
                rate => {
                    value_in_range("a rate other than 0", rate, defaults.rate, 0.01..=MAX_RATE)?
                }
            },
            latency_ms: value_in_range(
                "latency_ms",
                self.latency_ms,
                defaults.latency_ms,
                0..=MAX_LATENCY_MS,
            )?,
            seconds: value_in_range("seconds", self.seconds, defaults.seconds, 1..=MAX_SECONDS)?,
        };
        let node_names: Vec<String> = (0..setting.nodes).map(|node| format!("n{node}")).collect();
        let commands = Schedule::parse(&self.commands, &node_names)
            .and_then(|commands| commands.require_rates_up_to(MAX_RATE))
            .and_then(|commands| network.adapt_schedule(commands));
        let added = Schedule::parse_lines(&self.added, &node_names)
            .and_then(|added| {
                let last = added.iter().map(|added| added.at.as_secs()).max();
                value_in_range("at", last, 0, 0..=MAX_ADDED_AT)?;
                network.adapt_schedule(Schedule::exact(added))
            })
            .map_err(|problem| format!("added, {problem}"))?;
        let fault_registry = Faults::default();
        for fault in &self.faults {
            fault_registry.find(fault)?;
        }
        let availability = self.availability.as_deref().map(str::parse).transpose();
        Ok(ResolvedRequest {
            seed: self.seed.unwrap_or(1),
            setting,
            commands: commands.map_err(|problem| format!("commands, {problem}"))?,
            added: Additions::new(added, self.load_end.map(Duration::from_micros)),
            faults: self.faults.clone(),
            concurrency: self
                .concurrency
                .map(|clients| value_in_range("concurrency", Some(clients), 1, 1..=MAX_CLIENTS))
                .transpose()?,
            availability: availability.map_err(|problem| format!("availability: {problem}"))?,
            options: self.workload_options(&challenge)?,
            brief: self.brief,
            watches_states: true,
            reduction: None,
            challenge,
            step,
        })
    }

    /// Validates the request's workload options. Returns the challenge's options, followed by the request's options.
    fn workload_options(&self, challenge: &Challenge) -> Result<Vec<(String, String)>, String> {
        let specs = challenge.workload.options();
        for (name, value) in &self.options {
            let spec = specs.iter().find(|spec| spec.name == *name);
            let spec =
                spec.ok_or_else(|| format!("{} has no option {name}", challenge.workload.name()))?;
            spec.accept(value)
                .map_err(|problem| format!("option {name} {problem}, not {value}"))?;
        }
        let defaults = challenge
            .options
            .iter()
            .map(|&(name, value)| (name.to_owned(), value.to_owned()));
        Ok(defaults.chain(self.options.clone()).collect())
    }
}

fn value_in_range<T: PartialOrd + std::fmt::Display>(
    name: &str,
    requested: Option<T>,
    default: T,
    range: std::ops::RangeInclusive<T>,
) -> Result<T, String> {
    let value = requested.unwrap_or(default);
    if range.contains(&value) {
        Ok(value)
    } else {
        Err(format!(
            "{name} must be from {} to {}, not {value}",
            range.start(),
            range.end()
        ))
    }
}
