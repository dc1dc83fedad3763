//! Snapshot tests for Eddy's diagnoses of mutants. A *mutant* is a node program with one deliberate flaw. A *diagnosis*
//! explains how an anomaly came about, and its *headline* is a one-line summary. For each mutant, a file in
//! this folder states the flaw and then the headline.
//!
//! After changing how Eddy diagnoses anomalies, run these tests with `UPDATE_EXPECT=1`. Then check that each changed
//! headline still fits its mutant's flaw. A headline may omit the cause, but it must not state a wrong cause.

use eddy_harness::seed::Seed;
use eddy_harness::simulation::explain;
use expect_test::expect_file;

use crate::suite::MutantSuite;

fn assert_headlines_match(suite: &MutantSuite) {
    let mut text = String::new();
    for (mutant, seed_count) in suite.mutants.iter().zip(suite.seeds_needed()) {
        // The suite tries seeds 0, 1, 2 and so on, and stops at the first seed that exposes the flaw. Use that seed.
        let seed = Seed(seed_count.as_ref().expect("some seed exposes the flaw") - 1);
        let diagnosis = explain(|| (mutant.run)(mutant.profile, seed));
        let replay_summary = diagnosis
            .as_ref()
            .and_then(|diagnosis| diagnosis.replay_summary());
        let headline =
            diagnosis.map_or("(no anomaly)".to_owned(), |diagnosis| diagnosis.headline());
        text += &format!("Nodes that {} [{}]\n", mutant.flaw, mutant.profile);
        for line in [headline].into_iter().chain(replay_summary) {
            text += &format!("  {line}\n");
        }
        text.push('\n');
    }
    expect_file![format!("{}.txt", suite.workload.name())].assert_eq(&text);
}

/// Declares one test per workload. Each argument names the module that holds the mutants for a workload.
macro_rules! headline_tests {
    ($($workload:ident)*) => {$(
        #[test]
        fn $workload() {
            assert_headlines_match(&crate::$workload::SUITE);
        }
    )*};
}

headline_tests! {
    broadcast echo g_counter g_set jobs kafka leader_election lin_kv orders pn_counter txn_list_append txn_rw_register
    unique_ids
}
