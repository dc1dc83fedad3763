//! Audits what Eddy says about the mutants and their correct versions.

use std::collections::BTreeSet;
use std::env::var;
use std::panic::{AssertUnwindSafe, catch_unwind};

use eddy_harness::seed::Seed;
use story_audit::assert_truthful;
use test_support::seeds::seeds;

use crate::fault_profile::RECORDS_MESSAGES;
use crate::table::ALL_SUITES;

#[test]
fn sentences_about_sets_and_counters_are_true() {
    RECORDS_MESSAGES.set(true);
    for suite in [&crate::g_set::SUITE, &crate::g_counter::SUITE] {
        for mutant in suite.mutants {
            assert_truthful(&(mutant.run)(mutant.profile, Seed(0)));
        }
    }
}

#[test]
#[ignore = "stores and audits each mutant from many seeds: make mutants"]
fn sentences_about_every_node_are_true_on_demand() {
    RECORDS_MESSAGES.set(true);
    // Storing and auditing a run costs much more than checking it, so a tenth of the seeds are used.
    let mut seeds = Vec::from_iter(seeds(30));
    seeds.truncate(seeds.len().div_ceil(10));
    let workloads = var("EDDY_WORKLOADS").unwrap_or_default();
    let mut run_count = 0;
    let mut failures = Vec::new();
    for suite in ALL_SUITES {
        let name = suite.workload.name();
        if !workloads.is_empty() && workloads.split(',').all(|workload| workload.trim() != name) {
            continue;
        }
        let profiles = BTreeSet::from_iter(suite.mutants.iter().map(|mutant| mutant.profile));
        let correct = profiles
            .into_iter()
            .map(|profile| (suite.run_correct_version, profile));
        for (scenario, profile) in suite
            .mutants
            .iter()
            .map(|mutant| (mutant.run, mutant.profile))
            .chain(correct)
        {
            for &seed in &seeds {
                let run = scenario(profile, Seed(seed));
                run_count += 1;
                if catch_unwind(AssertUnwindSafe(|| assert_truthful(&run))).is_err() {
                    failures.push(format!("{name}, {profile}, seed {seed}"));
                }
            }
        }
    }
    eprintln!("audited {run_count} runs");
    assert!(run_count > 0 && failures.is_empty(), "{failures:#?}");
}
