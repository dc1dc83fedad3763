//! Provides the *reference results*: the metrics of our own node programs in simulated runs. Users compare their
//! programs with these results. Eddy embeds the results, because our programs may not be installed.
//!
//! `make reference` generates `reference.json` by testing those programs exactly like a user's.
//!
//! Each challenge has a lesson, which builds up a solution in *steps*. Every step is a program. The solution
//! comes in two versions: a short *simple* solution, and a more robust *hardened* solution.
//!
//! A *suite* is a named test with fixed options, such as the official test of challenge 3d. A *ranking* compares
//! several programs on one test.

use std::collections::BTreeSet;
use std::sync::LazyLock;
use std::time::Duration;

use anyhow::{Result, bail};
use serde::{Deserialize, Serialize};

use super::{
    Harness, Metric, Metrics, Origin, RunResult, SuiteResult, bytes_per_op, never_seen_count,
};
use crate::check::Verdict;
use crate::suite::{SIMPLE_STRATEGY_ARGS, Suite, selects_step};

const REFERENCE_JSON: &str = include_str!("../../reference.json");

/// The results of one of our programs in a built-in test.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Reference {
    /// The suites that run this test, by challenge number or else by name. For example, 3d and 3e share a test.
    pub challenges: Vec<String>,
    /// The name that tables show, such as `star`, `hardened` or `hardened, frugal`.
    pub name: String,
    /// The program's command-line arguments, such as `--strategy simple`. If they select no step, the program runs the
    /// hardened solution.
    pub args: Vec<String>,
    /// The section of the lesson about the step, as a path in the repository.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lesson: Option<String>,
    /// One run per seed. `eddy scorecard` and the rankings use the same seeds.
    pub runs: Vec<ReferenceRun>,
    /// The further run with partitions, if the test has one and it reveals a bug.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failed_partition_run: Option<ReferenceRun>,
}

/// The results of one run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct ReferenceRun {
    seed: Option<u64>,
    /// Whether the program behaved correctly. This is `false` if either the verdict or a warning reveals a bug.
    correct: bool,
    ok_fraction: Option<f64>,
    msgs_per_op: Option<f64>,
    bytes_per_op: Option<f64>,
    median_ms: Option<f64>,
    max_ms: Option<f64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    connected_median_ms: Option<f64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    connected_max_ms: Option<f64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    healed_max_ms: Option<f64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    reply_median_ms: Option<f64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    reply_max_ms: Option<f64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    lag_ms: Option<f64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    never_seen_count: Option<f64>,
}

impl Reference {
    /// Returns the results of all our programs for `suite`. The programs are in the order in which the lesson presents
    /// them.
    pub(crate) fn for_suite(suite: &Suite) -> Vec<Reference> {
        static ALL: LazyLock<Vec<Reference>> = LazyLock::new(|| {
            serde_json::from_str(REFERENCE_JSON)
                .expect("reference.json is generated from this type")
        });
        ALL.iter()
            .filter(|reference| reference.belongs_to(suite))
            .cloned()
            .collect()
    }

    /// Returns whether these are results of the test that `suite` runs.
    pub(crate) fn belongs_to(&self, suite: &Suite) -> bool {
        self.challenges.iter().any(|name| suite.has_name(name))
    }

    /// Returns the title and the runs of our simple and hardened solutions, if `suite` is a
    /// built-in test for which Eddy has them.
    pub(crate) fn solutions(suite: &Suite) -> Vec<(&'static str, SuiteResult)> {
        let is_same_test =
            |built_in: &Suite| built_in.name == suite.name && built_in.options == suite.options;
        let Some(built_in) = Suite::built_in().into_iter().find(is_same_test) else {
            return Vec::new();
        };
        let references = Reference::for_suite(&built_in);
        let simple = references
            .iter()
            .find(|reference| reference.is_simple_solution());
        let hardened = references
            .iter()
            .find(|reference| reference.args == built_in.args);
        [("our simple", simple), ("our hardened", hardened)]
            .into_iter()
            .filter_map(|(title, reference)| {
                Some((title, reference?.to_result(&built_in, usize::MAX)))
            })
            .collect()
    }

    /// Like [`solutions`](Reference::solutions), with only the runs [on the user's seeds](SuiteResult::on_seeds).
    pub(crate) fn solutions_on_seeds(
        suite: &Suite,
        seeds: &[Option<u64>],
    ) -> Vec<(&'static str, SuiteResult)> {
        Reference::solutions(suite)
            .into_iter()
            .map(|(title, result)| (title, result.on_seeds(seeds)))
            .collect()
    }

    /// Returns the suites that make up a ranking: the suite that `name` selects, and any other suite that runs the same
    /// test. For example, the name `3d` yields both 3d and 3e. An error calls the result `product`.
    pub(crate) fn ranked_suites(name: &str, product: &str) -> Result<Vec<Suite>> {
        let mut rankable_suites = Suite::named("all")?;
        // A ranking needs steps besides our two solutions.
        rankable_suites.retain(|suite| Reference::for_suite(suite).len() > 2);
        let Ok(group) = Suite::select(rankable_suites.clone(), name) else {
            let known_names: Vec<&str> = rankable_suites.iter().map(|suite| &*suite.name).collect();
            bail!(
                "there is no {product} for {name}: expected one of {}, or its workload or number. `eddy suite` runs any \
                 other test",
                known_names.join(", ")
            );
        };
        // A name such as `lin-kv` is both a suite and a group of suites.
        let mut selected_suites = match group.iter().find(|suite| suite.has_name(name)) {
            Some(suite) => vec![suite.clone()],
            None => Suite::filter_for_user_program(group),
        };
        // A name such as `broadcast` means the parts that have limits.
        if selected_suites.iter().any(|suite| !suite.limits.is_empty()) {
            selected_suites.retain(|suite| !suite.limits.is_empty());
        }
        if selected_suites
            .iter()
            .any(|suite| suite.options != selected_suites[0].options)
        {
            bail!("{name} selects several tests: name one challenge, such as broadcast");
        }
        rankable_suites.retain(|suite| suite.options == selected_suites[0].options);
        Ok(rankable_suites)
    }

    /// Returns whether this is our hardened solution, in any of its configurations.
    pub fn is_hardened_solution(&self) -> bool {
        !self.args.iter().any(|arg| selects_step(arg))
    }

    /// Returns whether this is our simple solution.
    pub fn is_simple_solution(&self) -> bool {
        self.args == SIMPLE_STRATEGY_ARGS
    }

    /// Converts the first `seed_count` runs to a result for `suite`.
    pub(crate) fn to_result(&self, suite: &Suite, seed_count: usize) -> SuiteResult {
        let runs = self.runs.iter().take(seed_count);
        let runs = runs.map(ReferenceRun::to_result).collect();
        let with_partitions = self.failed_partition_run.as_ref().map(|run| {
            SuiteResult::new(Suite::default(), Harness::Simulated, vec![run.to_result()])
        });
        SuiteResult {
            with_partitions: with_partitions.map(Box::new),
            ..SuiteResult::new(suite.clone(), Harness::Simulated, runs)
        }
    }
}

impl SuiteResult {
    /// Keeps the runs of our program that have one of the user's `seeds`. If there are none, keeps as many runs as the user
    /// has.
    pub(crate) fn on_seeds(mut self, seeds: &[Option<u64>]) -> SuiteResult {
        let is_shared = |run: &RunResult| seeds.contains(&run.origin.seed);
        if self.runs.iter().any(is_shared) {
            self.runs.retain(is_shared);
        } else {
            self.runs.truncate(seeds.len());
        }
        self
    }

    /// Says how the seeds of our program differ from the user's `seeds`, if they do.
    pub(crate) fn describe_other_seeds(&self, seeds: &[Option<u64>]) -> Option<String> {
        let own_seeds = self.seeds();
        match seeds.iter().filter(|seed| own_seeds.contains(seed)).count() {
            shared if shared == seeds.len() => None,
            0 => Some("Ours ran on other seeds.".to_owned()),
            shared => Some(format!("Ours ran on only {shared} of these seeds.")),
        }
    }
}

impl ReferenceRun {
    /// Extracts the metrics that `eddy scorecard` and the rankings show.
    pub(crate) fn from_result(run: &RunResult) -> ReferenceRun {
        let rounded_value = |metric: Metric| {
            let value = run.metrics()?.values.get(&metric)?;
            Some((value * 1e5).round() / 1e5)
        };
        let connected = |metric: Metric| rounded_value(metric.connected()?);
        ReferenceRun {
            seed: run.origin.seed,
            correct: !run.has_bug(),
            ok_fraction: rounded_value(Metric::Ok),
            msgs_per_op: rounded_value(Metric::MsgsPerOp),
            bytes_per_op: rounded_value(bytes_per_op()),
            median_ms: rounded_value(Metric::Median),
            max_ms: rounded_value(Metric::Max),
            connected_median_ms: connected(Metric::Median),
            connected_max_ms: connected(Metric::Max),
            healed_max_ms: rounded_value(Metric::healed_max()),
            reply_median_ms: Metric::Median.reply().and_then(rounded_value),
            reply_max_ms: Metric::Max.reply().and_then(rounded_value),
            lag_ms: rounded_value(Metric::Lag),
            never_seen_count: rounded_value(never_seen_count()),
        }
    }

    fn to_result(&self) -> RunResult {
        RunResult::from_metrics(self.to_metrics()).with_origin(Origin {
            seed: self.seed,
            ..Origin::default()
        })
    }

    fn to_metrics(&self) -> Metrics {
        let values = [
            (Metric::Ok, self.ok_fraction),
            (Metric::MsgsPerOp, self.msgs_per_op),
            (bytes_per_op(), self.bytes_per_op),
            (Metric::Median, self.median_ms),
            (Metric::Max, self.max_ms),
            (Metric::healed_max(), self.healed_max_ms),
            (Metric::Lag, self.lag_ms),
            (never_seen_count(), self.never_seen_count),
            // Only a run that lost values has no latency. The other runs of its program would make it seem fast.
            (
                Metric::Workload("lost-count".to_owned()),
                (!self.correct && self.max_ms.is_none()).then_some(1.0),
            ),
        ];
        let other_latencies = [
            Metric::Median.connected().zip(self.connected_median_ms),
            Metric::Max.connected().zip(self.connected_max_ms),
            Metric::Median.reply().zip(self.reply_median_ms),
            Metric::Max.reply().zip(self.reply_max_ms),
        ];
        Metrics {
            verdict: if self.correct {
                Verdict::Valid
            } else {
                Verdict::Invalid
            },
            length: Duration::ZERO,
            operations: 0,
            values: values
                .into_iter()
                .filter_map(|(metric, value)| Some((metric, value?)))
                .chain(other_latencies.into_iter().flatten())
                .collect(),
            unmeasured: BTreeSet::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn built_in_tests_have_both_solutions_unless_their_options_differ() {
        for name in ["3d", "g-set", "pn-counter", "lin-kv", "txn-list-append"] {
            let mut suite = Suite::named(name).unwrap().remove(0);
            let solutions = Reference::solutions(&suite);
            assert_eq!(solutions.len(), 2, "{name}");
            assert!(solutions.iter().all(|(_, result)| result.is_correct()));
            suite.options.push("--rate=1".to_owned());
            assert!(Reference::solutions(&suite).is_empty());
        }
    }
}
