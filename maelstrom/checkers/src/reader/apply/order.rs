//! Sorts the entries of a history file into the order in which they happened. A `Transcript` holds the parsed entries.
//! Its `Dialect` (the file's format settings) specifies whether to sort by index, by time or not at all.
//!
//! An *entry* is an invocation or a completion. Some files instead record a whole operation in a single entry, with a
//! start time and an end time. By the time this module runs, each such *single-entry operation* has been split into an
//! invocation and a completion.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};

use crate::history::Kind;
use crate::reader::dialect::Order;
use crate::reader::pairs::dedicated_client;
use crate::reader::{Entry, NO_INDEX, Timestamp, Transcript};

impl Transcript {
    pub(in crate::reader) fn has_indices(&self) -> bool {
        self.entries.iter().any(|entry| entry.index != NO_INDEX)
    }

    /// Sorts the entries by index, if the dialect requires it.
    ///
    /// # Errors
    ///
    /// Returns an error if the entries cannot be ordered as the dialect requires.
    pub(in crate::reader) fn apply_order_by_index(&mut self) -> Result<()> {
        let order = self.dialect.order();
        ensure!(
            !self.has_single_entry_operations || order.is_none_or(|order| order == Order::Time),
            "--order must be time, because each entry has the start and the end of an operation"
        );
        if order == Some(Order::Index) {
            ensure!(
                self.has_indices(),
                "--order is index, and no entry has an index"
            );
            sort_by_index(&mut self.entries);
        }
        Ok(())
    }

    /// Sorts the entries by time, if the dialect requires it.
    ///
    /// # Errors
    ///
    /// Returns an error if the entries must be sorted by time, but an entry from a client has no time.
    pub(in crate::reader) fn apply_order_by_time(&mut self) -> Result<()> {
        if self.dialect.order() != Some(Order::Time) {
            return Ok(());
        }
        let has_time_if_needed =
            |entry: &Entry| entry.client().is_none() || !entry.timestamp.is_none();
        ensure!(
            self.has_single_entry_operations || self.entries.iter().all(has_time_if_needed),
            "--order is time, and not every operation has a time"
        );
        self.first_ambiguous_tie = sort_by_time(&mut self.entries);
        if self.has_single_entry_operations {
            self.separate_overlapping_operations();
        }
        Ok(())
    }

    /// Repairs overlaps between single-entry operations. A client must run one operation at a time. If any client
    /// breaks that rule, this method gives every operation its own client. The order of the operations then depends
    /// only on their times.
    fn separate_overlapping_operations(&mut self) {
        if let Some(line) = self.first_inverted_interval_line() {
            self.fatal_problem = Some(format!(
                "the operation in line {line} ends before it begins"
            ));
            return;
        }
        if self.dialect.has_invocations() {
            return;
        }
        let (_, are_clients_sequential) = self.pair_entries();
        if are_clients_sequential {
            return;
        }
        let client_entries = self
            .entries
            .iter_mut()
            .filter(|entry| entry.client().is_some());
        // An operation's ID is the original position of its first entry. Each operation has two entries, so the IDs
        // advance in steps of 2.
        for entry in client_entries {
            entry.process = dedicated_client(entry.operation_id as usize / 2);
        }
        let note = "operations of one client overlap, so each was given a client of its own";
        self.notes.push(note.to_owned());
    }

    /// Returns the line number of the first operation whose end time precedes its start time. The entries must already
    /// be sorted by time. The completion of such an operation then comes before its invocation.
    fn first_inverted_interval_line(&self) -> Option<u32> {
        let mut has_begun = vec![false; self.entries.len()];
        // Examine the entries that came from single-entry operations. `has_single_value` is set on those entries,
        // except where the file stores the response in a separate field.
        for entry in self.entries.iter().filter(|entry| entry.has_single_value) {
            let operation = entry.operation_id as usize;
            if entry.kind == Some(Kind::Invoke) {
                has_begun[operation] = true;
            } else if !has_begun[operation] {
                return Some(entry.line);
            }
        }
        None
    }
}

/// Sorts entries by index. Some entries may have no index, and sorting would move them. This function therefore does
/// nothing if the indexed entries are already in order.
pub(in crate::reader) fn sort_by_index(entries: &mut [Entry]) {
    let indices = entries.iter().map(|entry| entry.index);
    if !indices.filter(|index| *index != NO_INDEX).is_sorted() {
        entries.sort_by_key(|entry| entry.index);
    }
}

/// Sorts entries by time. Entries with equal times can make the order ambiguous. Returns the line number of the first
/// entry whose position had to be guessed, if any.
pub(in crate::reader) fn sort_by_time(entries: &mut [Entry]) -> Option<u32> {
    // A nemesis entry may lack a time. Such an entry inherits the time of the previous entry.
    let mut previous_time = Timestamp::NONE;
    for entry in entries.iter_mut() {
        if !entry.timestamp.is_none() {
            previous_time = entry.timestamp;
        }
        entry.timestamp = previous_time;
        entry.index = NO_INDEX;
    }
    entries.sort_by_key(|entry| entry.timestamp);
    break_ties(entries)
}

/// Orders the entries within each *tie*, which is a group of entries with equal times. The chosen order makes as many
/// operations as possible overlap. Each completion is placed as late as possible: just before its client's next
/// invocation, or else at the end of the tie.
///
/// If several clients each end one operation and begin another within the same tie, the order of those clients is a
/// guess. Returns the line number of the first entry whose position was guessed, if any.
fn break_ties(entries: &mut [Entry]) -> Option<u32> {
    let mut first_ambiguous_tie = None;
    for tied_entries in entries.chunk_by_mut(|a, b| a.timestamp == b.timestamp) {
        if tied_entries.len() < 2 {
            continue;
        }
        let mut ranked = assign_rounds(tied_entries);
        ranked.sort_by_key(|tied| (tied.round, tied.client));
        if first_ambiguous_tie.is_none() {
            first_ambiguous_tie = first_guessed_line(&ranked);
        }
        for (entry, tied) in tied_entries.iter_mut().zip(ranked) {
            *entry = tied.entry;
        }
    }
    first_ambiguous_tie
}

/// An entry of a tie. The entries of a tie are sorted by round, and then by client.
struct TiedEntry {
    /// Even for an invocation, and odd for a completion.
    round: usize,
    client: u64,
    entry: Entry,
}

/// The round of the completions that go to the end of a tie.
const FINAL_ROUND: usize = usize::MAX;

fn is_completion_round(round: usize) -> bool {
    round % 2 == 1
}

/// Gives each entry of a tie a later round than the same client's previous entry.
fn assign_rounds(entries: &[Entry]) -> Vec<TiedEntry> {
    let mut tie: Vec<TiedEntry> = Vec::with_capacity(entries.len());
    let mut last_position_by_client: BTreeMap<u64, usize> = BTreeMap::new();
    for &entry in entries {
        let client = entry.process.bits();
        let mut round = match last_position_by_client.insert(client, tie.len()) {
            Some(previous) => tie[previous].round + 1,
            None => 0,
        };
        let is_completion = entry.kind != Some(Kind::Invoke);
        if is_completion_round(round) != is_completion {
            round += 1;
        }
        tie.push(TiedEntry {
            round,
            client,
            entry,
        });
    }
    // If a client's last entry in the tie is a completion, move that entry to the end of the tie.
    for position in last_position_by_client.into_values() {
        if is_completion_round(tie[position].round) {
            tie[position].round = FINAL_ROUND;
        }
    }
    tie
}

/// Returns the line number of the first completion that shares its round with another one. The
/// final round does not count, because no invocation follows it. `tie` must be sorted.
fn first_guessed_line(tie: &[TiedEntry]) -> Option<u32> {
    for (tied, next) in tie.iter().zip(tie.iter().skip(1)) {
        let precedes_invocation = is_completion_round(tied.round) && tied.round != FINAL_ROUND;
        if precedes_invocation && tied.round == next.round {
            return Some(tied.entry.line);
        }
    }
    None
}
