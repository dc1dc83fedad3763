//! Generates the README's table of mutants from the runs, and checks that it is up to date.

use std::fmt::Write;

use expect_test::expect_file;

use crate::specimens::Specimens;

const BEGIN: &str = "<!-- The table of mutants is written by `UPDATE_EXPECT=1 cargo test -p eddy-bench --test mutants -- --include-ignored`. -->\n";
const HEAD: &str = "\
| workload | nodes that … | under these faults | show | seeds needed | events of the smallest run |
|---|---|---|---|---|---|
";
const END: &str = "<!-- End of the table of mutants. -->";

pub(crate) const ALL: [&Specimens; 13] = [
    &crate::echo::SPECIMENS,
    &crate::unique_ids::SPECIMENS,
    &crate::broadcast::SPECIMENS,
    &crate::g_set::SPECIMENS,
    &crate::g_counter::SPECIMENS,
    &crate::pn_counter::SPECIMENS,
    &crate::kafka::SPECIMENS,
    &crate::lin_kv::SPECIMENS,
    &crate::txn_list_append::SPECIMENS,
    &crate::txn_rw_register::SPECIMENS,
    &crate::leader_election::SPECIMENS,
    &crate::jobs::SPECIMENS,
    &crate::orders::SPECIMENS,
];

/// Returns the table rows. `last_column` supplies the final cell of each row.
fn rows(last_column: impl Fn(&'static Specimens) -> Vec<String> + Sync) -> String {
    let mut table = String::new();
    let last_cells = std::thread::scope(|scope| {
        let threads = ALL.map(|specimens| scope.spawn(|| last_column(specimens)));
        threads.map(|thread| thread.join().expect("shrinking does not panic"))
    });
    for (specimens, cells) in ALL.iter().zip(last_cells) {
        let workload = specimens.workload.name();
        let file = workload.replace('-', "_");
        let mut first_cell = format!("[{workload}]({file}.rs)");
        let outcomes = specimens.seeds_needed().iter().zip(cells);
        for (mutant, (needed, last_cell)) in specimens.mutants.iter().zip(outcomes) {
            let needed = needed.as_ref().map_or("never".to_owned(), u64::to_string);
            writeln!(
                table,
                "| {} | {} | {} | {} | {needed} |{last_cell}",
                std::mem::take(&mut first_cell),
                mutant.flaw,
                mutant.world,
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
    let rows = rows(|specimens| vec![String::new(); specimens.mutants.len()]);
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
    let rows = rows(|specimens| {
        let lengths = specimens.shrunk_event_counts().into_iter();
        let text =
            lengths.map(|length| length.map_or("–".to_owned(), |length| length.to_string()));
        text.map(|length| format!(" {length} |")).collect()
    });
    let [before, _, after] = readme();
    expect_file!["README.md"].assert_eq(&format!("{before}{BEGIN}\n{HEAD}{rows}\n{END}{after}"));
}
