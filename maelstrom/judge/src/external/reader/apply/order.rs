//! Sorts the entries (invocations and completions) of a file into the order in which they happened.
//! The file's `Dialect` specifies whether to sort by index, by time or not at all.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};

use crate::external::reader::dialect::Order;
use crate::external::reader::pairs::dedicated_client;
use crate::external::reader::{Entry, NO_INDEX, Timestamp, Transcript};
use crate::history::Kind;

impl Transcript {
    pub(in crate::external) fn has_indices(&self) -> bool {
        self.entries.iter().any(|entry| entry.index != NO_INDEX)
    }

    /// Sorts the entries by index, if the dialect requires it.
    ///
    /// # Errors
    ///
    /// Returns an error if the entries cannot be ordered as the dialect requires.
    pub(in crate::external) fn apply_order_by_index(&mut self) -> Result<()> {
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
    /// Returns an error if a client's entry has no time.
    pub(in crate::external) fn apply_order_by_time(&mut self) -> Result<()> {
        if self.dialect.order() != Some(Order::Time) {
            return Ok(());
        }
        let is_timed = |entry: &Entry| entry.client().is_none() || !entry.timestamp.is_none();
        ensure!(
            self.has_single_entry_operations || self.entries.iter().all(is_timed),
            "--order is time, and not every operation has a time"
        );
        self.first_ambiguous_tie = sort_by_time(&mut self.entries);
        if self.has_single_entry_operations {
            self.separate_overlapping_operations();
        }
        Ok(())
    }

    /// If any client has overlapping operations, gives every operation its own client, so that only
    /// the times constrain the order. This applies to files with one entry per operation.
    fn separate_overlapping_operations(&mut self) {
        let inverted_line = self.first_inverted_interval_line();
        if let Some(line) = inverted_line {
            self.fatal_problem = Some(format!(
                "the operation in line {line} ends before it begins"
            ));
        }
        if inverted_line.is_some() || self.dialect.has_invocations() || self.pairs().1 {
            return;
        }
        let client_entries = self
            .entries
            .iter_mut()
            .filter(|entry| entry.client().is_some());
        client_entries
            .for_each(|entry| entry.process = dedicated_client(entry.operation_id as usize / 2));
        let note = "operations of one client overlap, so each was given a client of its own";
        self.notes.push(note.to_owned());
    }

    /// Returns the line number of the first operation whose end time precedes its start time.
    fn first_inverted_interval_line(&self) -> Option<u32> {
        let mut has_begun = vec![false; self.entries.len()];
        let mut interval_entries = self.entries.iter().filter(|entry| entry.has_single_value);
        let inverted_entry = interval_entries.find(|entry| {
            let has_begun = &mut has_begun[entry.operation_id as usize];
            *has_begun |= entry.kind == Some(Kind::Invoke);
            !*has_begun
        });
        inverted_entry.map(|entry| entry.line)
    }
}

/// Sorts entries by index, unless the entries that have an index are already in order. In that
/// case, entries without an index keep their positions.
pub(in crate::external) fn sort_by_index(entries: &mut [Entry]) {
    let indices = entries.iter().map(|entry| entry.index);
    if !indices.filter(|index| *index != NO_INDEX).is_sorted() {
        entries.sort_by_key(|entry| entry.index);
    }
}

/// Sorts entries by time. Returns the line number of the first entry whose position had to be
/// guessed because of a tie.
pub(in crate::external) fn sort_by_time(entries: &mut [Entry]) -> Option<u32> {
    // Nemesis entries may lack a time, so they inherit the previous entry's time.
    let mut previous_time = Timestamp::NONE;
    for entry in entries.iter_mut() {
        if !entry.timestamp.is_none() {
            previous_time = entry.timestamp;
        }
        (entry.timestamp, entry.index) = (previous_time, NO_INDEX);
    }
    entries.sort_by_key(|entry| entry.timestamp);
    break_ties(entries)
}

/// Orders entries with equal times so that as many operations as possible overlap. Each completion
/// is delayed as long as possible: until just before its client's next invocation, or until the end
/// of the tie.
///
/// If several clients end one operation and begin another at the same time, their order is a guess.
/// Returns the line number of the first such entry.
fn break_ties(entries: &mut [Entry]) -> Option<u32> {
    let mut first_ambiguous_tie = None;
    for tied_entries in entries.chunk_by_mut(|a, b| a.timestamp == b.timestamp) {
        if tied_entries.len() < 2 {
            continue;
        }
        // Assign each entry a round number, by which the entries are then sorted. Invocations get
        // even rounds, and completions get odd rounds. A client's rounds increase.
        let mut rounds: Vec<(usize, u64, Entry)> = Vec::with_capacity(tied_entries.len());
        let mut last_position_by_client: BTreeMap<u64, usize> = BTreeMap::new();
        for entry in tied_entries.iter() {
            let client = entry.process.bits();
            let min_round = last_position_by_client
                .get(&client)
                .map_or(0, |position| rounds[*position].0 + 1);
            let is_invocation = entry.kind == Some(Kind::Invoke);
            last_position_by_client.insert(client, rounds.len());
            rounds.push((
                min_round + usize::from(is_invocation == (min_round % 2 == 1)),
                client,
                *entry,
            ));
        }
        // If a client's last entry is a completion, move it to the end of the tie.
        for position in last_position_by_client.into_values() {
            if rounds[position].0 % 2 == 1 {
                rounds[position].0 = usize::MAX;
            }
        }
        rounds.sort_by_key(|(round, client, _)| (*round, *client));
        let mut completion_rounds =
            rounds.chunk_by(|a, b| a.0 == b.0 && a.0 % 2 == 1 && a.0 < usize::MAX);
        let ambiguous_round = completion_rounds.find(|entries| entries.len() > 1);
        first_ambiguous_tie =
            first_ambiguous_tie.or(ambiguous_round.map(|entries| entries[0].2.line));
        for (entry, (.., sorted_entry)) in tied_entries.iter_mut().zip(rounds) {
            *entry = sorted_entry;
        }
    }
    first_ambiguous_tie
}
