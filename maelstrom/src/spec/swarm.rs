//! Builds the [`Swarm`] for a `--swarm` test. A swarm is a series of runs, one per seed. Each run samples its own
//! cluster size, load and faults. The test's options set the upper bounds for this sampling.
//!
//! | the seed chooses | from |
//! |---|---|
//! | the number of nodes | 2, or 3 with `--require-failover`, to `--node-count` (5 by default) |
//! | the clients per node | 1 to as many as `--concurrency` gives each node |
//! | the latency | a constant, uniform or exponential distribution with a mean of up to `--latency` (100 ms if that is 0) |
//! | the faults | those in `--nemesis`; by default `partition`, `one-way`, `loss`, `duplication`, `delay`, `kill`, `pause` and `clock-skew` |
//! | each fault's severity and timing | recurring, brief or once; an outage can be as short as one network delay |
//!
//! The last third of the time limit has no faults. Any other fault in `--nemesis`, such as `latency-spike`, occurs in
//! every seed.
//!
//! If `--nemesis` names the adversary, it replaces the partitions, loss, delays and kills in half of the seeds, or in
//! all if no such fault of the network is named. Most of those seeds have three or five nodes, a mean latency of up to
//! 25 ms, and no requests but the adversary's.
//!
//! With `--crashes`, every seed has all nodes, and the adversary's crashes and partitions are the only faults.

use super::{TestConfig, TestSpec};
use crate::simulation::{ADVERSARY_LATENCY_MAX, FaultKind, Swarm};
use crate::workload::Settings;

/// The fraction of a swarm's runs that use the *adversary*, a nemesis that chooses faults by watching the run.
///
/// This fraction applies if `--nemesis` lists both the adversary and random network faults. If the option lists the
/// adversary but no random network faults, every run uses the adversary.
const ADVERSARY_SEED_FRACTION: f64 = 0.5;

impl TestConfig {
    /// Returns a warning for each of the user's options that a swarm replaces with a choice of its own. The swarm of a
    /// challenge may use the adversary without being asked to.
    pub(crate) fn options_overridden_by_swarm(&self, is_challenge: bool) -> Vec<String> {
        let mut warnings = Vec::new();
        if !self.swarm {
            return warnings;
        }
        if is_challenge && self.nemesis.as_ref().is_some_and(Vec::is_empty) {
            warnings.push(
                "--nemesis none has no effect: the swarm of a challenge keeps its own faults, so use -w"
                    .to_owned(),
            );
        }
        if self.crashes.is_some() || self.adversary().is_some() || is_challenge {
            let runs = match self.crashes {
                Some(_) => "runs with --crashes",
                None => "runs with the adversary",
            };
            let latency_max = ADVERSARY_LATENCY_MAX.as_millis() as u64;
            if let Some(latency) = self.latency
                && latency > latency_max
            {
                warnings.push(format!(
                    "--latency {latency} is lowered to at most {latency_max} ms in {runs}"
                ));
            }
            // A command that replays one seed repeats the rate that Eddy chose.
            let may_be_replay = !is_challenge && self.seed.is_some();
            if let Some(rate) = self.rate
                && rate > 0.0
                && !may_be_replay
            {
                warnings.push(format!(
                    "--rate {rate} is not used in most {runs}, which send their own requests"
                ));
            }
        }
        let sampled_options = [
            ("--latency 0", self.latency == Some(0), "the latency"),
            (
                "--latency-dist",
                self.latency_dist.is_some(),
                "the distribution",
            ),
            (
                "--nemesis-interval",
                self.nemesis_interval.is_some(),
                "when its faults occur",
            ),
        ];
        for (option, is_given, choice) in sampled_options {
            if is_given {
                warnings.push(format!(
                    "a swarm overrides {option}: each seed chooses {choice}"
                ));
            }
        }
        warnings
    }
}

impl TestSpec {
    /// Returns the fault kinds that a swarm samples from. These are the kinds listed in `--nemesis`. If that option is
    /// absent, simulated runs use all kinds, and other runs use all kinds except clock skew.
    pub(super) fn swarm_fault_kinds(&self) -> Vec<FaultKind> {
        if self.config.crashes.is_some() {
            return Vec::new();
        }
        let is_allowed = |kind: &FaultKind| {
            let is_possible = self.config.is_simulated() || *kind != FaultKind::ClockSkew;
            (self.config.nemesis.is_none() && is_possible)
                || self.config.has_fault(kind.option_name())
        };
        FaultKind::ALL.into_iter().filter(is_allowed).collect()
    }

    fn clients_per_node(&self) -> usize {
        self.settings
            .concurrency
            .div_ceil(self.settings.nodes.len())
    }

    /// Returns the settings for a cluster of the first `count` nodes. Uses the smallest number of clients per node that
    /// the workload accepts. That number is at least `clients_min`, and at most the number in the test's options.
    pub(super) fn settings_for_cluster(&self, count: usize, clients_min: usize) -> Settings {
        let with_clients = |per_node: usize| Settings {
            nodes: self.settings.nodes[..count].to_vec(),
            concurrency: per_node * count,
            ..self.settings.clone()
        };
        (clients_min..self.clients_per_node())
            .map(with_clients)
            .find(|settings| self.workload.validate(settings).is_ok())
            .unwrap_or_else(|| with_clients(self.clients_per_node()))
    }

    /// Builds a swarm that uses the test's options as upper bounds.
    pub(super) fn swarm(&self) -> Swarm {
        let nodes_max = self.settings.nodes.len();
        let can_run = |count: &usize| {
            let settings = self.settings_for_cluster(*count, self.clients_per_node());
            self.workload.validate(&settings).is_ok()
        };
        // Use at least two nodes if possible. A single node replicates nothing, and a solution designed for a cluster
        // might not work with only one node. A failover needs three.
        let smallest_cluster = if self.config.require_failover { 3 } else { 2 };
        let nodes_min = (smallest_cluster..nodes_max)
            .find(can_run)
            .unwrap_or(nodes_max);
        let allowed_kinds = self.swarm_fault_kinds();
        let mut excluded_kinds = FaultKind::ALL.to_vec();
        excluded_kinds.retain(|kind| !allowed_kinds.contains(kind));
        // `is_made_by_adversary` identifies the network faults, because the adversary injects those kinds of faults.
        let has_network_faults = allowed_kinds.iter().any(|kind| kind.is_made_by_adversary());
        let adversary_fraction = if self.config.adversary().is_none() {
            0.0
        } else if has_network_faults {
            ADVERSARY_SEED_FRACTION
        } else {
            1.0
        };
        let Settings {
            rate, time_limit, ..
        } = self.settings;
        let swarm = Swarm::of_any(self.workload.clone())
            .nodes(nodes_min..=nodes_max)
            .clients_per_node(1..=self.clients_per_node())
            .rate(rate..=rate)
            // The last third of each run is free of faults, as in a default swarm.
            .time_limit(time_limit, time_limit / 3)
            .adversary(adversary_fraction)
            .without(&excluded_kinds);
        let swarm = match self.config.crashes {
            Some(crashes) => swarm.nodes(nodes_max..=nodes_max).crashes(crashes as usize),
            None => swarm,
        };
        if self.latency.mean().is_zero() {
            swarm
        } else {
            swarm.latency_up_to(self.latency.mean())
        }
    }
}
