//! What Eddy says about each mutant, pinned in `headlines.txt` beside the mutant's flaw.
//!
//! After a change to the explanations, run the test with `UPDATE_EXPECT=1` and check every changed headline against
//! the flaw above it. A headline may omit the cause, but it must not state a false one.

use std::fmt::Write;

use eddy_bench::seed::Seed;
use eddy_bench::simulation::explain;
use eddy_bench::story::Story;
use expect_test::expect_file;

use crate::table::ALL;

#[test]
fn headline_of_each_mutant_is_the_reviewed_one() {
    let mut text = String::new();
    for specimens in ALL {
        writeln!(text, "# {}\n", specimens.workload.name()).unwrap();
        for (mutant, needed) in specimens.mutants.iter().zip(specimens.seeds_needed()) {
            let seed = Seed(needed.as_ref().expect("the mutant is rejected") - 1);
            let story = explain(|| (mutant.run)(mutant.world, seed));
            let replay = story.as_ref().and_then(Story::replay_summary);
            let replay = replay.map(|text| format!("\n  {text}")).unwrap_or_default();
            let headline = story.map_or("(no anomaly)".to_owned(), |story| story.headline());
            writeln!(
                text,
                "Nodes that {} [{}]\n  {headline}{replay}\n",
                mutant.flaw, mutant.world
            )
            .unwrap();
        }
    }
    expect_file!["headlines.txt"].assert_eq(&text);
}
