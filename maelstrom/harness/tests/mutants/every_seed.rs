//! Runs each mutant (a node with a deliberate flaw) with many seeds, and counts the runs that the checker rejects. For
//! each remaining run, the test records why it was not rejected. `make mutants` prints the results as a Markdown table
//! with one row per mutant.
//!
//! A flaw does not cause an anomaly in every run. For example, a node that loses its data on restart behaves correctly
//! in a run without kills. The checker is right to accept such a run. Where possible, [`cross_check`] independently
//! confirms that the clients of an accepted run saw no anomaly.

use std::collections::BTreeMap;
use std::sync::Mutex;

use eddy_harness::check::Verdict;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::Run;
use test_support::seeds::seeds;

use crate::naive_checks::cross_check;
use crate::suite::{Mutant, MutantSuite};
use crate::table::ALL_SUITES;

/// The default number of seeds. `EDDY_SEEDS` overrides it.
const DEFAULT_SEED_COUNT: u64 = 300;

const LOCK_NOT_POISONED: &str = "no thread panics while holding the lock";

/// The outcomes of a mutant's runs.
#[derive(Default)]
struct Tally {
    rejected_count: u64,
    /// The number of accepted or undecided runs, keyed by why they were not rejected. False negatives are not included.
    other_outcomes: BTreeMap<&'static str, u64>,
    /// The seeds of runs that were accepted although their clients saw something wrong.
    false_negatives: Vec<u64>,
}

impl Tally {
    fn from_runs(mutant: &Mutant, seeds: &[u64]) -> Tally {
        let mut tally = Tally::default();
        for &seed in seeds {
            tally.record_run(seed, &(mutant.run)(mutant.profile, Seed(seed)));
        }
        tally
    }

    fn record_run(&mut self, seed: u64, run: &Run) {
        match (run.verdict(), cross_check(run)) {
            (Verdict::Invalid, _) => self.rejected_count += 1,
            (Verdict::Unknown, _) => *self.other_outcomes.entry("undecided").or_default() += 1,
            (Verdict::Valid, Ok(reason)) => *self.other_outcomes.entry(reason).or_default() += 1,
            (Verdict::Valid, Err(_)) => self.false_negatives.push(seed),
        }
    }

    /// Formats this tally as the last cells of the mutant's table row.
    fn result_cells(&self, seed_count: usize) -> String {
        let other_outcomes: Vec<String> = self
            .other_outcomes
            .iter()
            .map(|(reason, count)| format!("{count}: {reason}"))
            .collect();
        let other_outcomes = if other_outcomes.is_empty() {
            "–".to_owned()
        } else {
            other_outcomes.join("; ")
        };
        format!(
            " {} of {seed_count} | {other_outcomes} |",
            self.rejected_count
        )
    }
}

/// Formats the first cells of the mutant's table row: the workload, the flaw, and the fault profile (the faults that
/// expose the flaw).
fn row_prefix(suite: &MutantSuite, mutant: &Mutant) -> String {
    let (workload, Mutant { flaw, profile, .. }) = (suite.workload.name(), mutant);
    format!("| {workload} | {flaw} | {profile} |")
}

#[test]
#[ignore = "runs each mutant from many seeds: make mutants"]
fn mutant_is_accepted_only_if_clients_saw_no_anomaly_on_demand() {
    let seeds = Vec::from_iter(seeds(DEFAULT_SEED_COUNT));
    let workload_filter = std::env::var("EDDY_WORKLOADS").unwrap_or_default();
    let is_selected = |workload: &str| {
        workload_filter.is_empty()
            || workload_filter
                .split(',')
                .any(|name| name.trim() == workload)
    };
    let mutants = ALL_SUITES
        .iter()
        .flat_map(|suite| suite.mutants.iter().map(move |mutant| (*suite, mutant)));
    let mutants = Mutex::new(mutants.filter(|(suite, _)| is_selected(suite.workload.name())));
    let false_negatives = Mutex::new(Vec::new());
    let worker = || {
        loop {
            let next = mutants.lock().expect(LOCK_NOT_POISONED).next();
            let Some((suite, mutant)) = next else {
                break;
            };
            let tally = Tally::from_runs(mutant, &seeds);
            if !tally.false_negatives.is_empty() {
                let summary = format!(
                    "nodes that {}: seeds {:?}",
                    mutant.flaw, tally.false_negatives
                );
                false_negatives
                    .lock()
                    .expect(LOCK_NOT_POISONED)
                    .push(summary);
            }
            eprintln!(
                "{}{}",
                row_prefix(suite, mutant),
                tally.result_cells(seeds.len())
            );
        }
    };
    std::thread::scope(|scope| {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        for _ in 0..cores {
            scope.spawn(worker);
        }
    });
    let false_negatives = false_negatives.into_inner().expect(LOCK_NOT_POISONED);
    assert!(
        false_negatives.is_empty(),
        "accepted despite an anomaly:\n{}",
        false_negatives.join("\n")
    );
}
