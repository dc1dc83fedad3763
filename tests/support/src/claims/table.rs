//! Reads the tables in `docs/guarantees.md`, and compares the tolerated faults with the solutions' headers.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use eddy_harness::simulation::FaultKind;

use super::Challenge;

pub(super) const CRASH_HEADINGS: &str =
    "| challenge | simple | `durable` | `failover` | hardened | where an acknowledged write is |";

pub(super) const GRAY_FAILURE_HEADINGS: &str =
    "| challenge | strategy | slow node | half-connected node |";

pub(super) const DELIVERY_HEADINGS: &str =
    "| challenge | simple delivers | `failover` delivers | hardened delivers |";

/// A fault that has a column in the table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fault {
    Split,
    Ring,
    OneWay,
    Loss,
    Duplication,
    Reordering,
    Pause,
    Crash,
}

impl Fault {
    pub(super) fn kind(self) -> FaultKind {
        match self {
            Fault::Split | Fault::Ring => FaultKind::Partition,
            Fault::OneWay => FaultKind::OneWay,
            Fault::Loss => FaultKind::Loss,
            Fault::Duplication => FaultKind::Duplication,
            Fault::Reordering => FaultKind::Delays,
            Fault::Pause => FaultKind::Pause,
            Fault::Crash => FaultKind::Kill,
        }
    }
}

/// A column of the table.
struct Column {
    heading: &'static str,
    fault: Fault,
    /// The word with which a header claims the fault.
    word: &'static str,
}

const fn column(heading: &'static str, fault: Fault, word: &'static str) -> Column {
    Column {
        heading,
        fault,
        word,
    }
}

const COLUMNS: [Column; 8] = [
    column("split", Fault::Split, "partitions"),
    column("ring", Fault::Ring, "partitions"),
    // Maelstrom's own partitions can cut a link in one direction.
    column("one-way", Fault::OneWay, "partitions"),
    column("loss", Fault::Loss, "lost"),
    column("duplication", Fault::Duplication, "duplicated"),
    column("reordering", Fault::Reordering, "reordered"),
    column("pause", Fault::Pause, "pauses"),
    column("crash", Fault::Crash, "crashes"),
];

/// The requests that must succeed while a fault lasts. The text below the table defines the values.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Service {
    All,
    AllButLossy,
    Quorum,
    Partial,
    MayStall,
}

fn fault_headings() -> String {
    let headings = COLUMNS.map(|column| column.heading).join(" | ");
    format!("| solution | {headings} |")
}

/// Returns the names of the challenges that have a row in any of the tables.
pub fn listed_challenges() -> BTreeSet<String> {
    [CRASH_HEADINGS, &fault_headings(), GRAY_FAILURE_HEADINGS]
        .into_iter()
        .flat_map(cells_under)
        .map(|cells| cells[0].clone())
        .collect()
}

/// Returns the cells of a challenge's rows in the table that starts with the line `headings`.
pub(super) fn rows(challenge: &Challenge, headings: &str) -> Vec<Vec<String>> {
    let mut rows = cells_under(headings);
    rows.retain(|cells| cells[0] == challenge.name);
    rows
}

/// Returns the cells of a challenge's row. Panics unless the table has exactly one such row.
pub(super) fn only_row(challenge: &Challenge, headings: &str) -> Vec<String> {
    let mut rows = rows(challenge, headings);
    assert_eq!(
        rows.len(),
        1,
        "{} needs one row in docs/guarantees.md, under {headings}",
        challenge.name
    );
    rows.remove(0)
}

/// Returns the cells of each row of the table in `docs/guarantees.md` that starts with the line `headings`.
fn cells_under(headings: &str) -> Vec<Vec<String>> {
    let page =
        fs::read_to_string(repository().join("docs/guarantees.md")).expect("the page exists");
    let (_, table) = page
        .split_once(headings)
        .expect("the table has these columns");
    let cells = |line: &str| {
        line.trim_matches('|')
            .split('|')
            .map(|cell| cell.trim().to_owned())
            .collect()
    };
    table
        .lines()
        .skip(2)
        .take_while(|line| line.starts_with('|'))
        .map(cells)
        .collect()
}

/// Returns the faults that the simple solution tolerates.
pub(super) fn tolerated_faults(challenge: &Challenge) -> BTreeMap<Fault, Service> {
    let cells = only_row(challenge, &fault_headings());
    assert_eq!(cells.len(), 1 + COLUMNS.len(), "cells in {cells:?}");
    let mut faults = BTreeMap::new();
    for (column, cell) in COLUMNS.iter().zip(&cells[1..]) {
        let service = match cell.as_str() {
            "all" => Service::All,
            "all, lossy" => Service::AllButLossy,
            "quorum" => Service::Quorum,
            "some" => Service::Partial,
            "may stall" => Service::MayStall,
            "–" => continue,
            _ => panic!("{cell:?} is not in the table's legend: {cells:?}"),
        };
        faults.insert(column.fault, service);
    }
    faults
}

fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// Returns the faults that follow "tolerates" or "survives" in a sentence of a source file's header.
fn claimed_faults(source: &str) -> BTreeSet<Fault> {
    let header: String = source
        .lines()
        .map_while(|line| line.strip_prefix("//!"))
        .collect();
    let claims: String = header
        .split('.')
        .filter_map(|sentence| {
            sentence
                .split_once("tolerates")
                .or(sentence.split_once("survives"))
        })
        .map(|(_, claim)| claim)
        .collect();
    COLUMNS
        .iter()
        .filter(|column| claims.contains(column.word))
        .map(|column| column.fault)
        .collect()
}

pub fn header_matches_the_table_of_faults(challenge: &Challenge) {
    let path = repository().join(format!("challenges/{}/src/simple.rs", challenge.name));
    assert_eq!(
        claimed_faults(&fs::read_to_string(&path).unwrap()),
        tolerated_faults(challenge).into_keys().collect(),
        "what {path:?} \"tolerates\" (left) differs from its row in docs/guarantees.md (right)"
    );
}
