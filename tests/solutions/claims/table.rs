//! Reads the table of tolerated faults in `challenges/README.md`, and compares it with the solutions' headers.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use eddy_harness::simulation::FaultKind;

/// A fault that has a column in the table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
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
    pub fn kind(self) -> FaultKind {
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
pub enum Service {
    All,
    AllButLossy,
    Quorum,
    Partial,
    MayStall,
}

/// What one solution claims.
pub struct Row {
    pub challenge: String,
    pub faults: BTreeMap<Fault, Service>,
}

pub fn rows() -> Vec<Row> {
    let headings = COLUMNS.map(|column| column.heading).join(" | ");
    let rows = cells_under(&format!("| solution | {headings} |"));
    rows.iter().map(|cells| parse_row(cells)).collect()
}

/// Returns the cells of each row of the table in `challenges/README.md` that starts with the line `headings`.
pub fn cells_under(headings: &str) -> Vec<Vec<String>> {
    let page = fs::read_to_string(challenges().join("README.md")).expect("the page exists");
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

fn parse_row(cells: &[String]) -> Row {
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
    Row {
        challenge: cells[0].clone(),
        faults,
    }
}

pub fn challenges() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../challenges")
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

#[test]
fn every_solution_has_a_row_that_matches_its_header() {
    let rows = rows();
    let mut solution_count = 0;
    for folder in fs::read_dir(challenges()).unwrap().map(Result::unwrap) {
        let path = folder.path().join("src/simple.rs");
        if !path.exists() {
            continue;
        }
        solution_count += 1;
        let Some(row) = rows.iter().find(|row| folder.file_name() == *row.challenge) else {
            panic!("{path:?} needs a row in the table of faults in challenges/README.md");
        };
        assert_eq!(
            claimed_faults(&fs::read_to_string(&path).unwrap()),
            row.faults.keys().copied().collect(),
            "what {path:?} \"tolerates\" (left) differs from its row in challenges/README.md (right)"
        );
    }
    assert_eq!(rows.len(), solution_count, "a row has no solution");
}
