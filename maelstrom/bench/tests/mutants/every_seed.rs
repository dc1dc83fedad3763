//! Measures how many runs of each mutant are rejected, and why the others are not. `make mutants` prints one row per
//! mutant.
//!
//! A flaw does not appear in every run. For example, a node that loses data on restart may never be killed. A run may
//! therefore be accepted, but only if its clients saw nothing wrong. Where possible, [`witness`] verifies that
//! independently of the checker.

use std::collections::BTreeMap;
use std::sync::Mutex;

use eddy_bench::check::Verdict;
use eddy_bench::seed::Seed;
use eddy_bench::simulation::Run;

use crate::specimens::{Mutant, MutantSuite};
use crate::table::ALL;
use crate::witness::witness;

/// The default number of seeds. `EDDY_SEEDS` overrides it.
const SEEDS: u64 = 300;

const UNPOISONED: &str = "no thread panics while holding the lock";

/// The outcomes of a mutant's runs.
#[derive(Default)]
struct Tally {
    rejected: u64,
    /// The number of runs that were not rejected, by reason.
    other_outcomes: BTreeMap<&'static str, u64>,
    /// The seeds of runs that were accepted although their clients saw something wrong.
    false_negatives: Vec<u64>,
}

impl Tally {
    fn of(mutant: &Mutant, seeds: u64) -> Tally {
        let mut tally = Tally::default();
        for seed in 0..seeds {
            tally.add(seed, &(mutant.run)(mutant.profile, Seed(seed)));
        }
        tally
    }

    fn add(&mut self, seed: u64, run: &Run) {
        match (run.verdict(), witness(run)) {
            (Verdict::Invalid, _) => self.rejected += 1,
            (Verdict::Unknown, _) => *self.other_outcomes.entry("undecided").or_default() += 1,
            (Verdict::Valid, Ok(reason)) => *self.other_outcomes.entry(reason).or_default() += 1,
            (Verdict::Valid, Err(_)) => self.false_negatives.push(seed),
        }
    }

    /// Returns the result cells of the mutant's row.
    fn row(&self, seeds: u64) -> String {
        let other_outcomes = self.other_outcomes.iter();
        let other_outcomes: Vec<String> = other_outcomes
            .map(|(why, count)| format!("{count}: {why}"))
            .collect();
        let other_outcomes = match other_outcomes.is_empty() {
            true => "–".to_owned(),
            false => other_outcomes.join("; "),
        };
        format!(" {} of {seeds} | {other_outcomes} |", self.rejected)
    }
}

/// Returns the cells that identify the mutant in its row.
fn row_prefix(suite: &MutantSuite, mutant: &Mutant) -> String {
    let (workload, Mutant { flaw, profile, .. }) = (suite.workload.name(), mutant);
    format!("| {workload} | {flaw} | {profile} |")
}

#[test]
#[ignore = "runs each mutant from 300 seeds: make mutants"]
fn mutant_is_accepted_only_where_clients_saw_nothing_wrong() {
    let seeds = std::env::var("EDDY_SEEDS");
    let seeds = seeds.map_or(SEEDS, |seeds| {
        seeds.parse().expect("EDDY_SEEDS is a number")
    });
    let chosen = std::env::var("EDDY_WORKLOADS").unwrap_or_default();
    let is_chosen =
        |workload: &str| chosen.is_empty() || chosen.split(',').any(|name| name.trim() == workload);
    let mutants = ALL.iter().flat_map(|suite| {
        let mutants = suite.mutants.iter();
        mutants.map(move |mutant| (*suite, mutant))
    });
    let mutants = Mutex::new(mutants.filter(|(suite, _)| is_chosen(suite.workload.name())));
    let false_negatives = Mutex::new(Vec::new());
    let work = || {
        loop {
            let next = mutants.lock().expect(UNPOISONED).next();
            let Some((suite, mutant)) = next else {
                break;
            };
            let tally = Tally::of(mutant, seeds);
            if !tally.false_negatives.is_empty() {
                let summary = format!(
                    "nodes that {}: seeds {:?}",
                    mutant.flaw, tally.false_negatives
                );
                false_negatives.lock().expect(UNPOISONED).push(summary);
            }
            eprintln!("{}{}", row_prefix(suite, mutant), tally.row(seeds));
        }
    };
    std::thread::scope(|scope| {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        for _ in 0..cores {
            scope.spawn(work);
        }
    });
    let false_negatives = false_negatives.into_inner().expect(UNPOISONED);
    assert!(
        false_negatives.is_empty(),
        "accepted despite an anomaly:\n{}",
        false_negatives.join("\n")
    );
}
