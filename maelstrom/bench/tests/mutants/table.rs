//! Generates the README's table of mutants from the runs, and checks that it is up to date.

use std::fmt::Write;

use expect_test::expect_file;

use crate::specimens::MutantSuite;

const BEGIN: &str = "<!-- The table of mutants is written by `UPDATE_EXPECT=1 cargo test -p eddy-bench --test mutants -- --include-ignored`. -->\n";
const HEAD: &str = "\
| workload | nodes that … | under these faults | show | seeds needed | events of the smallest run |
|---|---|---|---|---|---|
";
const END: &str = "<!-- End of the table of mutants. -->";

pub(crate) const ALL: [&MutantSuite; 13] = [
    &crate::echo::SUITE,
    &crate::unique_ids::SUITE,
    &crate::broadcast::SUITE,
    &crate::g_set::SUITE,
    &crate::g_counter::SUITE,
    &crate::pn_counter::SUITE,
    &crate::kafka::SUITE,
    &crate::lin_kv::SUITE,
    &crate::txn_list_append::SUITE,
    &crate::txn_rw_register::SUITE,
    &crate::leader_election::SUITE,
    &crate::jobs::SUITE,
    &crate::orders::SUITE,
];

/// Returns the table rows. `last_column` supplies the final cell of each row.
fn rows(last_column: impl Fn(&'static MutantSuite) -> Vec<String> + Sync) -> String {
    let mut table = String::new();
    let last_cells = std::thread::scope(|scope| {
        let threads = ALL.map(|suite| scope.spawn(|| last_column(suite)));
        threads.map(|thread| thread.join().expect("shrinking does not panic"))
    });
    for (suite, cells) in ALL.iter().zip(last_cells) {
        let workload = suite.workload.name();
        let file = workload.replace('-', "_");
        let mut first_cell = format!("[{workload}]({file}.rs)");
        let outcomes = suite.seeds_needed().iter().zip(cells);
        for (mutant, (needed, last_cell)) in suite.mutants.iter().zip(outcomes) {
            let needed = needed.as_ref().map_or("never".to_owned(), u64::to_string);
            writeln!(
                table,
                "| {} | {} | {} | {} | {needed} |{last_cell}",
                std::mem::take(&mut first_cell),
                mutant.flaw,
                mutant.profile,
                mutant.anomaly,
            )
            .expect("strings can be written to");
        }
    }
    table
}

/// Splits the README into the text before the table, the table, and the text after it.
fn readme() -> [&'static str; 3] {
    let readme = include_str!("README.md");
    let (before, rest) = readme.split_once(BEGIN).expect("the table has a beginning");
    let (table, after) = rest.split_once(END).expect("the table has an end");
    [before, table, after]
}

#[test]
fn readme_lists_every_mutant_with_its_anomaly() {
    let [_, table, _] = readme();
    let rows = rows(|suite| vec![String::new(); suite.mutants.len()]);
    let listed = table.lines().filter(|line| line.starts_with('|')).skip(2);
    let without_events = |row: &str| {
        Some(format!(
            "{} |",
            row.strip_suffix(" |")?.rsplit_once(" |")?.0
        ))
    };
    let listed: Vec<String> = listed.filter_map(without_events).collect();
    let expected: Vec<&str> = rows.lines().collect();
    assert_eq!(listed, expected, "see the comment above the table");
}

#[test]
#[ignore = "shrinks a run of each mutant, for half a minute"]
fn readme_has_the_events_of_each_smallest_run() {
    let rows = rows(|suite| {
        let lengths = suite.shrunk_event_counts().into_iter();
        let text =
            lengths.map(|length| length.map_or("–".to_owned(), |length| length.to_string()));
        text.map(|length| format!(" {length} |")).collect()
    });
    let [before, _, after] = readme();
    expect_file!["README.md"].assert_eq(&format!("{before}{BEGIN}\n{HEAD}{rows}\n{END}{after}"));
}
