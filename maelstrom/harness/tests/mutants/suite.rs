//! Defines *mutants*, which are deliberately broken nodes, and the assertions about them. The mutant tests of all
//! workloads use this module.
//!
//! Every mutant has a *correct version*: the same implementation without the flaw. The correct version must pass under
//! the same faults and seeds. This shows that the checker rejects the mutant because of its flaw, and not because of
//! some other weakness of the implementation.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use eddy_harness::analysis::explanation::EVENTS_MAX;
use eddy_harness::check::counter::CounterAnalysis;
use eddy_harness::check::linearizable::LinKvAnalysis;
use eddy_harness::check::log::LogAnalysis;
use eddy_harness::check::set_full::SetAnalysis;
use eddy_harness::check::txn::TxnAnalysis;
use eddy_harness::check::{Analysis, Verdict};
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Run, shrink_with_reference, story};
use eddy_harness::workload::{EchoAnalysis, UniqueIdsAnalysis, Workload};

use crate::fault_profile::FaultProfile;

/// The maximum number of seeds to try per mutant. At least one of these seeds must expose the mutant's flaw.
const MAX_SEEDS: u64 = 20;

/// *Shrinking* a failing run means searching for a smaller run that still fails. The search may cost at most this many
/// times as much as the original run.
const SHRINK_BUDGET: u64 = 20;

/// A function that simulates one node implementation with the given fault profile and seed.
pub(crate) type Scenario = fn(FaultProfile, Seed) -> Run;

/// A node implementation with one deliberate flaw.
pub(crate) struct Mutant {
    /// A description of the flaw, such as "never answer". It completes the phrase "nodes that ...".
    pub flaw: &'static str,
    /// The network and the faults that expose the flaw.
    pub profile: FaultProfile,
    /// The anomaly that the checker must report.
    pub anomaly: &'static str,
    /// The function that runs the mutant.
    pub run: Scenario,
}

/// The mutants of one workload, and their correct version.
pub(crate) struct MutantSuite {
    pub workload: &'static dyn Workload,
    pub run_correct_version: Scenario,
    pub mutants: &'static [Mutant],
    seeds_needed: OnceLock<Vec<Result<u64, String>>>,
}

impl MutantSuite {
    pub(crate) const fn new(
        workload: &'static dyn Workload,
        run_correct_version: Scenario,
        mutants: &'static [Mutant],
    ) -> Self {
        Self {
            workload,
            run_correct_version,
            mutants,
            seeds_needed: OnceLock::new(),
        }
    }

    /// Runs the correct version once under each fault profile that the mutants use.
    pub(crate) fn runs_of_correct_version(&self) -> impl Iterator<Item = Run> {
        let profiles: BTreeSet<FaultProfile> =
            self.mutants.iter().map(|mutant| mutant.profile).collect();
        profiles
            .into_iter()
            .map(|profile| (self.run_correct_version)(profile, Seed(0)))
    }

    /// Returns, for each mutant, how many seeds were tried until one exposed the flaw. A flaw is exposed when the
    /// checker reports the expected anomaly. If no seed exposes a flaw, that mutant's entry is an error that lists the
    /// anomalies found instead. The result is cached.
    pub(crate) fn seeds_needed(&self) -> &[Result<u64, String>] {
        self.seeds_needed
            .get_or_init(|| self.mutants.iter().map(Mutant::seeds_needed).collect())
    }

    /// Shrinks each mutant's failing run, and counts the events in the explanation of the failure. The function `story`
    /// lists those events. An entry is `None` if `smallest_failing_run` returns `None` for that mutant.
    pub(crate) fn shrunk_event_counts(&self) -> Vec<Option<usize>> {
        let runs = (0..self.mutants.len()).map(|index| self.smallest_failing_run(index));
        let event_counts = runs.map(|run| {
            let events = story(&run?);
            assert!(
                !events.is_empty() && events.len() <= EVENTS_MAX,
                "{events:?}"
            );
            Some(events.len())
        });
        event_counts.collect()
    }

    /// Shrinks the failing run of the mutant at `index`, and returns the smallest run that still fails.
    ///
    /// Returns `None` if no seed exposes the flaw. Also returns `None` if the workload's own checker accepts the run,
    /// because shrinking relies on that checker. For example, if no operation succeeds, the `stats` checker may be the
    /// only one that rejects the run.
    ///
    /// # Panics
    ///
    /// Panics if the correct version also fails the shrunk test. In that case, the failure would not be caused by the
    /// flaw.
    pub(crate) fn smallest_failing_run(&self, index: usize) -> Option<Run> {
        let mutant = &self.mutants[index];
        let seed_count = self.seeds_needed()[index].as_ref().ok()?;
        let seed = Seed(seed_count.checked_sub(1)?);
        let runner_for = |scenario: Scenario| move || scenario(mutant.profile, seed);
        let [smallest_run, correct_version_run] = shrink_with_reference(
            SHRINK_BUDGET,
            runner_for(mutant.run),
            runner_for(self.run_correct_version),
        )?;
        let results = correct_version_run.results();
        assert_ne!(
            results.workload().verdict(),
            Verdict::Invalid,
            "correct nodes fail in the smallest run of nodes that {}: {}",
            mutant.flaw,
            results.explanation().unwrap_or_default()
        );
        Some(smallest_run)
    }

    /// Asserts that the checker rejects every mutant with the expected anomaly.
    pub(crate) fn assert_mutants_rejected(&self) {
        let outcomes = self.mutants.iter().zip(self.seeds_needed());
        let undetected_mutants: Vec<String> = outcomes
            .filter_map(|(mutant, outcome)| {
                let other_anomalies = outcome.as_ref().err()?;
                Some(format!(
                    "nodes that {} show no {}: {other_anomalies}",
                    mutant.flaw, mutant.anomaly
                ))
            })
            .collect();
        assert!(
            undetected_mutants.is_empty(),
            "{}",
            undetected_mutants.join("\n")
        );
    }

    /// Asserts that the correct version passes under every `(fault profile, seed)` pair that was tried on a mutant.
    pub(crate) fn assert_correct_version_accepted(&self) {
        let mut tried_pairs = BTreeSet::new();
        for (mutant, seed_count) in self.mutants.iter().zip(self.seeds_needed()) {
            for seed in 0..*seed_count.as_ref().unwrap_or(&MAX_SEEDS) {
                if tried_pairs.insert((mutant.profile, seed)) {
                    (self.run_correct_version)(mutant.profile, Seed(seed)).assert_safe();
                }
            }
        }
        assert!(!tried_pairs.is_empty(), "there are no mutants");
    }
}

impl Mutant {
    fn seeds_needed(&self) -> Result<u64, String> {
        let mut other_anomalies = BTreeSet::new();
        for seed in 0..MAX_SEEDS {
            let run = (self.run)(self.profile, Seed(seed));
            assert!(run.failure().is_none(), "{:?}", run.failure());
            let anomalies = anomalies(&run);
            if anomalies.contains(self.anomaly) {
                let explanation = run.results().explanation();
                assert!(
                    explanation.is_some_and(|text| !text.is_empty()),
                    "nodes that {} are rejected without a reason",
                    self.flaw
                );
                return Ok(seed + 1);
            }
            other_anomalies.extend(anomalies);
        }
        Err(format!("{other_anomalies:?} on {MAX_SEEDS} seeds"))
    }
}

/// Returns the names of a run's anomalies, using Jepsen's names where they exist.
fn anomalies(run: &Run) -> BTreeSet<String> {
    let results = run.results();
    let mut names = BTreeSet::new();
    if results.stats().verdict() == Verdict::Invalid {
        names.insert("nothing succeeds".to_owned());
    }
    if results.workload().verdict() != Verdict::Invalid {
        return names;
    }
    // The workload's checker has rejected the run. Each of the next three checkers detects only one anomaly.
    if results.workload_as::<EchoAnalysis>().is_some() {
        names.insert("mismatch".to_owned());
    }
    if results.workload_as::<UniqueIdsAnalysis>().is_some() {
        names.insert("duplicated".to_owned());
    }
    if results.workload_as::<LinKvAnalysis>().is_some() {
        names.insert("not linearizable".to_owned());
    }
    if let Some(set) = results.workload_as::<SetAnalysis>()
        && !set.lost.is_empty()
    {
        names.insert("lost".to_owned());
    }
    if let Some(counter) = results.workload_as::<CounterAnalysis>()
        && !counter.errors.is_empty()
    {
        names.insert("impossible sum".to_owned());
    }
    if let Some(log) = results.workload_as::<LogAnalysis>() {
        names.extend(log.errors().keys().map(|error| error.name().to_owned()));
    }
    if let Some(txn) = results.workload_as::<TxnAnalysis>() {
        names.extend(txn.anomaly_types().into_iter().map(str::to_owned));
    }
    let findings = results.workload().findings().into_iter();
    names.extend(findings.map(|finding| finding.anomaly));
    names
}
