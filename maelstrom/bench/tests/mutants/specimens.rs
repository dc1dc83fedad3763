//! The mutants of a workload, and the shared assertions that its checker rejects them.
//!
//! Every mutant has a correct version, which must pass under the same faults and seeds. This shows that the checker
//! rejects the flaw, and not the simple implementation.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use eddy_bench::check::counter::CounterAnalysis;
use eddy_bench::check::linearizable::LinKvAnalysis;
use eddy_bench::check::log::LogAnalysis;
use eddy_bench::check::set_full::SetAnalysis;
use eddy_bench::check::txn::TxnAnalysis;
use eddy_bench::check::{Analysis, Verdict};
use eddy_bench::seed::Seed;
use eddy_bench::simulation::{EVENTS_MAX, Run, shrink_beside, story};
use eddy_bench::workload::{EchoAnalysis, UniqueIdsAnalysis, Workload};

use crate::world::FaultProfile;

/// The number of seeds. Each mutant must be rejected on at least one.
const SEEDS: u64 = 20;

/// The budget for shrinking a mutant's run, in multiples of the original run's cost.
const SHRINK_BUDGET: u64 = 20;

/// A function that runs nodes under a fault profile.
pub type Scenario = fn(FaultProfile, Seed) -> Run;

/// Nodes with one flaw.
pub struct Mutant {
    /// The flaw, as a clause whose subject is the nodes.
    pub flaw: &'static str,
    /// The network and the faults that expose the flaw.
    pub profile: FaultProfile,
    /// The anomaly that the checker must report.
    pub anomaly: &'static str,
    pub run: Scenario,
}

/// The mutants of one workload, and their correct version.
pub struct MutantSuite {
    pub workload: &'static dyn Workload,
    correct: Scenario,
    pub mutants: &'static [Mutant],
    seeds_needed: OnceLock<Vec<Result<u64, String>>>,
}

impl MutantSuite {
    pub const fn new(
        workload: &'static dyn Workload,
        correct: Scenario,
        mutants: &'static [Mutant],
    ) -> Self {
        Self {
            workload,
            correct,
            mutants,
            seeds_needed: OnceLock::new(),
        }
    }

    /// Runs the correct version once under the faults of each mutant.
    pub fn correct_runs(&self) -> impl Iterator<Item = Run> {
        let profiles: BTreeSet<FaultProfile> =
            self.mutants.iter().map(|mutant| mutant.profile).collect();
        profiles
            .into_iter()
            .map(|profile| (self.correct)(profile, Seed(0)))
    }

    /// Returns the number of seeds needed to reject each mutant for its flaw. If no seed exposes the flaw, the error
    /// lists the anomalies that were found instead. The result is cached.
    pub fn seeds_needed(&self) -> &[Result<u64, String>] {
        self.seeds_needed
            .get_or_init(|| self.mutants.iter().map(Mutant::seeds_needed).collect())
    }

    /// Returns the number of events that explain each mutant's smallest failing run, or `None` where the workload's
    /// checker accepts the run.
    pub fn shrunk_event_counts(&self) -> Vec<Option<usize>> {
        let smallest = (0..self.mutants.len()).map(|number| self.smallest(number));
        let lengths = smallest.map(|smallest| {
            let events = story(&smallest?);
            assert!(
                !events.is_empty() && events.len() <= EVENTS_MAX,
                "{events:?}"
            );
            Some(events.len())
        });
        lengths.collect()
    }

    /// Returns the smallest failing run of the mutant with index `number`, or `None` if the workload's checker accepts
    /// the run.
    ///
    /// # Panics
    ///
    /// Panics if the correct version also fails in the shrunk scenario, which would mean that no node can pass it.
    pub fn smallest(&self, number: usize) -> Option<Run> {
        let mutant = &self.mutants[number];
        let needed = self.seeds_needed()[number].as_ref().ok()?;
        let seed = Seed(needed.checked_sub(1)?);
        let runner_for = |nodes: Scenario| move || nodes(mutant.profile, seed);
        let [smallest, correct_run] = shrink_beside(
            SHRINK_BUDGET,
            runner_for(mutant.run),
            runner_for(self.correct),
        )?;
        let results = correct_run.results();
        assert_ne!(
            results.workload().verdict(),
            Verdict::Invalid,
            "correct nodes fail in the smallest run of nodes that {}: {}",
            mutant.flaw,
            results.explanation().unwrap_or_default()
        );
        Some(smallest)
    }

    /// Asserts that every mutant is rejected for its flaw.
    pub fn assert_rejected(&self) {
        let outcomes = self.mutants.iter().zip(self.seeds_needed());
        let undetected: Vec<String> = outcomes
            .filter_map(|(mutant, outcome)| {
                let seen = outcome.as_ref().err()?;
                Some(format!(
                    "nodes that {} show no {}: {seen}",
                    mutant.flaw, mutant.anomaly
                ))
            })
            .collect();
        assert!(undetected.is_empty(), "{}", undetected.join("\n"));
    }

    /// Asserts that the correct version passes under the faults of every mutant, with every seed that the mutant needs.
    pub fn assert_correct_version_accepted(&self) {
        let mut tried = BTreeSet::new();
        for (mutant, needed) in self.mutants.iter().zip(self.seeds_needed()) {
            for seed in 0..*needed.as_ref().unwrap_or(&SEEDS) {
                if tried.insert((mutant.profile, seed)) {
                    (self.correct)(mutant.profile, Seed(seed)).assert_safe();
                }
            }
        }
        assert!(!tried.is_empty(), "there are no mutants");
    }
}

impl Mutant {
    fn seeds_needed(&self) -> Result<u64, String> {
        let mut seen = BTreeSet::new();
        for seed in 0..SEEDS {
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
            seen.extend(anomalies);
        }
        Err(format!("{seen:?} on {SEEDS} seeds"))
    }
}

/// Returns the names of a run's anomalies, using Jepsen's names where they exist.
fn anomalies(run: &Run) -> BTreeSet<String> {
    let results = run.results();
    let mut found = BTreeSet::new();
    if results.stats().verdict() == Verdict::Invalid {
        found.insert("nothing succeeds".to_owned());
    }
    if results.workload().verdict() != Verdict::Invalid {
        return found;
    }
    if results.workload_as::<EchoAnalysis>().is_some() {
        found.insert("mismatch".to_owned());
    }
    if results.workload_as::<UniqueIdsAnalysis>().is_some() {
        found.insert("duplicated".to_owned());
    }
    if results.workload_as::<LinKvAnalysis>().is_some() {
        found.insert("not linearizable".to_owned());
    }
    if let Some(set) = results.workload_as::<SetAnalysis>()
        && !set.lost.is_empty()
    {
        found.insert("lost".to_owned());
    }
    if let Some(counter) = results.workload_as::<CounterAnalysis>()
        && !counter.errors.is_empty()
    {
        found.insert("impossible sum".to_owned());
    }
    if let Some(log) = results.workload_as::<LogAnalysis>() {
        found.extend(log.errors().keys().map(|error| error.name().to_owned()));
    }
    if let Some(txn) = results.workload_as::<TxnAnalysis>() {
        found.extend(txn.anomaly_types().into_iter().map(str::to_owned));
    }
    let findings = results.workload().findings().into_iter();
    found.extend(findings.map(|finding| finding.anomaly));
    found
}
