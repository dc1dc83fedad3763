//! Checks that the README's table of mutants (deliberately broken nodes) is up to date. The tests run the mutants to
//! generate the expected table.

use std::fmt::Write;
use std::path::Path;

use expect_test::expect_file;

use crate::suite::MutantSuite;

const START_MARKER: &str = "<!-- The table of mutants is written by `UPDATE_EXPECT=1 cargo test -p eddy-harness --test mutants -- --include-ignored`. -->\n";
const TABLE_HEADER: &str = "\
| workload | nodes that … | under these faults | show | seeds needed | events of the smallest run |
|---|---|---|---|---|---|
";
const END_MARKER: &str = "<!-- End of the table of mutants. -->";

pub(crate) static ALL_SUITES: [&MutantSuite; 13] = [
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

/// Returns the file that defines the mutants of a workload, relative to the README.
fn source_file(workload: &str) -> String {
    let module = workload.replace('-', "_");
    let mutants = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/mutants");
    if mutants.join(&module).is_dir() {
        format!("{module}/mod.rs")
    } else {
        format!("{module}.rs")
    }
}

/// Returns the rows of the table, one per mutant. A suite holds the mutants of one workload. The closure `last_column`
/// takes a suite, and returns one cell for each of its mutants.
fn table_rows(last_column: impl Fn(&'static MutantSuite) -> Vec<String> + Sync) -> String {
    let mut table = String::new();
    let last_cells = std::thread::scope(|scope| {
        let threads = ALL_SUITES.map(|suite| scope.spawn(|| last_column(suite)));
        threads.map(|thread| thread.join().expect("`last_column` does not panic"))
    });
    for (suite, cells) in ALL_SUITES.iter().zip(last_cells) {
        let workload = suite.workload.name();
        let mut first_cell = format!("[{workload}]({})", source_file(workload));
        // `seeds_needed` says how many seeds had to be run before each mutant's flaw was exposed.
        let measurements = suite.seeds_needed().iter().zip(cells);
        for (mutant, (seed_count, last_cell)) in suite.mutants.iter().zip(measurements) {
            let seed_count = seed_count
                .as_ref()
                .map_or("never".to_owned(), u64::to_string);
            writeln!(
                table,
                "| {} | {} | {} | {} | {seed_count} |{last_cell}",
                std::mem::take(&mut first_cell),
                mutant.flaw,
                mutant.profile,
                mutant.anomaly,
            )
            .expect("writing to a `String` cannot fail");
        }
    }
    table
}

/// Splits the README into the text before the table, the table, and the text after it.
fn split_readme() -> [&'static str; 3] {
    let readme = include_str!("README.md");
    let (before, rest) = readme
        .split_once(START_MARKER)
        .expect("the README has a start marker");
    let (table, after) = rest
        .split_once(END_MARKER)
        .expect("the README has an end marker");
    [before, table, after]
}

#[test]
fn readme_lists_every_mutant_with_its_anomaly() {
    let [_, table, _] = split_readme();
    let rows = table_rows(|suite| vec![String::new(); suite.mutants.len()]);
    let readme_rows = table.lines().filter(|line| line.starts_with('|')).skip(2);
    let strip_last_column = |row: &str| {
        Some(format!(
            "{} |",
            row.strip_suffix(" |")?.rsplit_once(" |")?.0
        ))
    };
    let readme_rows: Vec<String> = readme_rows.filter_map(strip_last_column).collect();
    let expected: Vec<&str> = rows.lines().collect();
    assert_eq!(
        readme_rows, expected,
        "the README is out of date; the comment above its table says how to update it"
    );
}

/// Shrinks (minimizes) a failing run of each mutant. Eddy explains the failure as a list of events, and the table's
/// last column shows how many events that list has.
#[test]
#[ignore = "shrinks a run of each mutant, for half a minute"]
fn readme_event_counts_are_up_to_date_on_demand() {
    let rows = table_rows(|suite| {
        let event_counts = suite.shrunk_event_counts().into_iter();
        let cells =
            event_counts.map(|count| count.map_or("–".to_owned(), |count| count.to_string()));
        cells.map(|count| format!(" {count} |")).collect()
    });
    let [before, _, after] = split_readme();
    expect_file!["README.md"].assert_eq(&format!(
        "{before}{START_MARKER}\n{TABLE_HEADER}{rows}\n{END_MARKER}{after}"
    ));
}
