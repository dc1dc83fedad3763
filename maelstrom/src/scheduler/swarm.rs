//! The bug-finding strategies of `eddy test NAME --swarm`. A *swarm* consists of many short runs. Each run has its own
//! seed, which determines the cluster and the faults.
//!
//! | strategy | what it does | what it finds |
//! |---|---|---|
//! | adversary | attacks the node that is in charge | bugs that need several events in a row |
//! | random faults | enables a random subset of the faults, at random times | missing retries, wrong timeouts, and bugs of any kind of operation |
//! | high load | sends many requests to few nodes, without faults | races between the handlers of one node |
//! | crashes | crashes the nodes that hold a write; `--crashes` gives it every seed | acknowledged writes that are not durable |
//!
//! In simulation, a high load always runs with preemption, and so does every fourth seed of the first two. Clusters have
//! up to 5 nodes, 12 for broadcast and g-set, and 16 for unique IDs, or as many as the official test if that is more. A
//! single-node challenge keeps its one node. Workloads whose solutions usually have a leader give most of their seeds
//! to the adversary, unless their test has no partitions.
//!
//! Under frequent faults, a correct node may answer too few requests for a verdict. Eddy then runs the same cluster
//! without faults, and if that run fails too, the challenge is not solved. Otherwise the run is only counted. The
//! search is inconclusive if fewer than a quarter of its runs have a verdict, or if a recovery check ends unfinished.
//! With `--nemesis kill` or `pause`, total availability is not required.

use crate::nemesis::Adversary;
use crate::spec::values::Concurrency;
use crate::spec::{TestConfig, official_tests};
use crate::suite::Suite;
use crate::workload::Scale;

/// The faults that a partition-tolerant solution must survive: any message between nodes may be lost or delayed.
const UNRELIABLE_NETWORK_FAULTS: [&str; 4] = ["partition", "one-way", "loss", "delay"];

/// The fault that every solution must survive. No challenge promises that messages arrive promptly or in order.
const SLOW_NETWORK_FAULT: &str = "delay";

/// The length of a run with `--crashes`, which has room for about three rounds. The first round is the most useful,
/// because it chooses the nodes that may crash, so longer runs would find less in the same time.
const CRASH_RUN_SECONDS: u32 = 15;

/// A way of searching for bugs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Strategy {
    /// Uses the adversary, a nemesis that chooses faults based on what it observes. Finds bugs that require a specific
    /// sequence of events.
    Adversary,
    /// Injects faults at random. Finds shallow bugs sooner than the adversary does, and exercises all of the workload's
    /// operations.
    RandomFaults,
    /// Sends many concurrent requests, without faults. Finds race conditions within a node.
    HighLoad,
    /// Aims a limited number of crashes at the nodes that hold a write.
    Crashes,
    /// Injects no faults. If another strategy's run is inconclusive, a run without faults shows whether the cluster
    /// works at all.
    NoFaults,
}

impl Strategy {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Strategy::Adversary => "adversary",
            Strategy::RandomFaults => "random faults",
            Strategy::HighLoad => "high load",
            Strategy::Crashes => "crashes",
            Strategy::NoFaults => "no faults",
        }
    }
}

/// The cluster size and the faults that a solution must handle.
pub(super) struct Requirements {
    /// The size of a swarm run for this workload: the request rate, the duration and the maximum number of nodes.
    pub scale: Scale,
    /// The suite's node count. A *suite* is a named test, and each swarm is based on one.
    pub nodes: usize,
    /// The suite's faults, plus the faults that the user requested.
    pub faults: Vec<String>,
    /// Whether the solution must tolerate partitions, even if `faults` does not include them. For example, challenge 3d
    /// has no partitions, but it builds on 3c, which does.
    pub must_tolerate_partitions: bool,
    /// How many different nodes may crash, if the search is for lost writes.
    pub crashes: Option<u64>,
}

impl Requirements {
    /// Returns the sequence of strategies that successive seeds cycle through.
    pub(super) fn rotation(&self) -> &'static [Strategy] {
        use Strategy::{Adversary as A, HighLoad as H, RandomFaults as R};
        if self.crashes.is_some() {
            return &[Strategy::Crashes];
        }
        let is_single_node = self.nodes == 1;
        // Every fourth seed also enables `--preempt`, which pauses threads at random. Each sequence has an odd length,
        // so those seeds fall on every position in turn, and every strategy gets some of them.
        if is_single_node && self.faults.is_empty() {
            &[H]
        } else if is_single_node || !self.may_lose_messages() {
            &[R, H, R]
        } else if self.scale.has_leader {
            &[A, R, A, A, A, A, H, A, A, A, A, R, A, A, A]
        } else {
            &[R, H, A, R, A]
        }
    }

    fn may_lose_messages(&self) -> bool {
        let drops_messages =
            |fault: &String| ["partition", Adversary::NAME].contains(&fault.as_str());
        self.must_tolerate_partitions || self.faults.iter().any(drops_messages)
    }

    /// Returns the size of the largest cluster.
    fn node_count(&self) -> usize {
        if self.nodes == 1 {
            return 1;
        }
        match self.crashes {
            Some(crashes) => 2 * crashes as usize + 1,
            None => self.nodes.max(self.scale.nodes_max),
        }
    }

    /// Returns the test options for a strategy. The node count, the client count and the latency are upper bounds. Each
    /// run samples its own values up to those bounds.
    pub(super) fn config(&self, strategy: Strategy) -> TestConfig {
        let scale = self.scale;
        let nodes = self.node_count();
        let build_config = |nodes: usize, clients: usize, rate: u32, seconds: u32| TestConfig {
            node_count: Some(nodes as u64),
            concurrency: Some(Concurrency {
                count: clients,
                per_node: true,
            }),
            rate: Some(rate.into()),
            time_limit: Some(seconds.into()),
            nemesis: Some(self.fault_names(strategy)),
            ..TestConfig::default()
        };
        let with_latency = |latency, config| TestConfig {
            latency: Some(latency),
            ..config
        };
        let Scale { rate, seconds, .. } = scale;
        match strategy {
            // Double the time limit, so that the adversary can attack about ten times even if elections are slow.
            Strategy::Adversary if scale.has_leader => {
                build_config(nodes, 2, rate / 2, 2 * seconds)
            }
            Strategy::Adversary => build_config(nodes, 2, rate / 2, seconds),
            Strategy::Crashes => build_config(nodes, 2, rate / 2, CRASH_RUN_SECONDS),
            Strategy::RandomFaults => build_config(nodes, 4, rate, seconds),
            // A cluster with a leader gets 3 s instead of 1 s, because the initial election uses up part of the time.
            Strategy::HighLoad if scale.has_leader => {
                with_latency(2, build_config(nodes.min(3), 8, 150, 3))
            }
            Strategy::HighLoad => with_latency(2, build_config(nodes.min(3), 8, 1000, 1)),
            Strategy::NoFaults => with_latency(0, build_config(nodes, 4, rate, 2 * seconds)),
        }
    }

    fn fault_names(&self, strategy: Strategy) -> Vec<String> {
        let strategy_faults: &[&str] = match strategy {
            Strategy::HighLoad | Strategy::Crashes | Strategy::NoFaults => return Vec::new(),
            Strategy::Adversary => &[Adversary::NAME],
            Strategy::RandomFaults if self.may_lose_messages() => &UNRELIABLE_NETWORK_FAULTS,
            Strategy::RandomFaults => &[SLOW_NETWORK_FAULT],
        };
        // The adversary's attacks already include the faults in `UNRELIABLE_NETWORK_FAULTS`.
        let is_covered = |fault: &str| {
            fault == Adversary::NAME
                || (strategy == Strategy::Adversary && UNRELIABLE_NETWORK_FAULTS.contains(&fault))
        };
        let mut faults = Vec::from_iter(strategy_faults.iter().map(ToString::to_string));
        for fault in &self.faults {
            if !is_covered(fault) && !faults.contains(fault) {
                faults.push(fault.clone());
            }
        }
        faults
    }
}

impl Suite {
    /// Returns whether an earlier part of the same challenge tests partitions. If so, a solution for this suite must
    /// tolerate partitions too. For example, challenge 3d inherits this requirement from 3c.
    pub(super) fn inherits_partition_tolerance(&self) -> bool {
        let group = self.challenge_group();
        official_tests().iter().any(|other| {
            group.is_some()
                && other.suite.challenge_group() == group
                && other.suite.challenge < self.challenge
                && other.conditions.has_partitions()
        })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// Returns the distinct fault lists that the strategies use on five nodes, sorted and separated by ` | `. A
    /// strategy without faults contributes an empty list.
    fn fault_lists(requested: &[&str], must_tolerate_partitions: bool) -> String {
        let requirements = Requirements {
            scale: Scale::SMALL,
            nodes: 5,
            faults: requested.iter().map(ToString::to_string).collect(),
            must_tolerate_partitions,
            crashes: None,
        };
        let lists: BTreeSet<String> = requirements
            .rotation()
            .iter()
            .map(|strategy| requirements.config(*strategy).faults().join(","))
            .collect();
        Vec::from_iter(lists).join(" | ")
    }

    #[test]
    fn messages_are_lost_only_with_partitions_and_nodes_are_killed_only_on_request() {
        assert_eq!(fault_lists(&[], false), " | delay");
        assert_eq!(fault_lists(&["kill"], false), " | delay,kill");
        assert_eq!(
            fault_lists(&[], true),
            " | adversary | partition,one-way,loss,delay"
        );
        assert_eq!(
            fault_lists(&["partition", "kill"], false),
            " | adversary,kill | partition,one-way,loss,delay,kill"
        );
    }

    #[test]
    fn later_parts_inherit_the_partition_requirement() {
        let official = Suite::official();
        let inheriting_suites = official
            .iter()
            .filter(|suite| suite.inherits_partition_tolerance());
        let names = Vec::from_iter(inheriting_suites.map(Suite::short_name));
        assert_eq!(names, ["3d", "3e", "6c"]);
    }
}
