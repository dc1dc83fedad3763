//! Reads the history of a Maelstrom run, as far as the run's files have it.
//!
//! Maelstrom 0.2.3 writes the wrong value to `history.edn` for an operation with extra fields, such as kafka's final
//! polls. Both of its entries show the value that the generator first gave it. `history.txt` has the right values, but
//! no times.

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::path::Path;

use anyhow::Result;

use crate::edn::{self, Value};
use crate::history::{self, History, Operation};
use crate::run::store::RunDirectory;

/// The second column of an entry in `history.txt`.
const ENTRY_TYPES: [&str; 4] = [":invoke", ":ok", ":fail", ":info"];

/// Reads `file`, which is the history of `run`.
///
/// If Maelstrom's results count the operations, a damaged history ends before its first missing or unreadable entry.
/// The [count](RunDirectory::operation_count) then shows that it is incomplete.
pub(in crate::run::store) fn read(run: &RunDirectory, file: &Path) -> Result<History> {
    let history = match history::read_file(file) {
        Ok(history) if !has_gap(&history) => history,
        stored if run.operation_count().is_none() => stored?,
        Ok(history) => before_first_gap(&history),
        Err(_) => before_first_gap(&readable_start(file)),
    };
    Ok(with_values_from_text(history, &run.file("history.txt")))
}

fn has_gap(history: &History) -> bool {
    let last = history.iter().next_back();
    last.is_some_and(|last| last.index >= history.len())
}

fn before_first_gap(history: &History) -> History {
    History::new(
        history
            .iter()
            .enumerate()
            .take_while(|(position, entry)| entry.index == *position)
            .map(|(_, entry)| entry.clone()),
    )
}

/// Returns the entries before the first line that is not EDN.
fn readable_start(file: &Path) -> History {
    let bytes = fs::read(file).unwrap_or_default();
    let start: String = String::from_utf8_lossy(&bytes)
        .split_inclusive('\n')
        .take_while(|line| edn::parse(line).is_ok_and(|entry| entry.as_map().is_some()))
        .collect();
    history::read_edn(&start).unwrap_or_default()
}

/// Replaces each value that Maelstrom 0.2.3 may have written wrongly with that in `text_file`, if it has the entry.
fn with_values_from_text(history: History, text_file: &Path) -> History {
    let may_be_wrong = |entry: &Operation| {
        !entry.extra.is_empty()
            && entry.value != Value::Nil
            && history.invocation(entry).unwrap_or(entry).value == entry.value
    };
    if !history.clients().any(may_be_wrong) {
        return history;
    }
    // The message of an error can continue on further lines.
    let mut lines = File::open(text_file)
        .into_iter()
        .flat_map(|file| BufReader::new(file).lines().map_while(Result::ok))
        .filter(|line| {
            let entry_type = line.split('\t').nth(1);
            entry_type.is_some_and(|name| ENTRY_TYPES.contains(&name))
        });
    let mut corrected = History::default();
    for entry in history.iter() {
        let line = lines.next();
        let mut copy = entry.clone();
        if may_be_wrong(entry)
            && let Some(value) = line.and_then(|line| value_in_line(&line, entry))
        {
            copy.value = value;
        }
        corrected.push_numbered(copy);
    }
    corrected
}

/// Returns the value in a line of `history.txt`, if the line has the process, the type and the function of `entry`.
fn value_in_line(line: &str, entry: &Operation) -> Option<Value> {
    let start = format!("{}\t:{}\t:{}\t", entry.process, entry.kind.name(), entry.f);
    edn::parse(line.strip_prefix(&start)?.split('\t').next()?).ok()
}
