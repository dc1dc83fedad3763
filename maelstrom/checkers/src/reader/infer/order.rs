//! Infers how to put the entries of a history file in chronological order: by their indices, by
//! their times, or by their positions in the file.
//!
//! A sequence of entries is *well-formed* if each client alternates between invocations and
//! completions. The inferred order is stored in the file's *dialect*, which describes the file's
//! format.

use std::collections::BTreeSet;

use foldhash::HashMap;

use crate::reader::apply::order::{sort_by_index, sort_by_time};
use crate::reader::cli_option::format_option;
use crate::reader::dialect::Order;
use crate::reader::pairs::pair_entries;
use crate::reader::{Entry, NO_INDEX, Transcript};

impl Transcript {
    /// Decides whether to order the entries by index. The indices are unusable in two cases:
    ///
    /// - Some indices repeat, which suggests that each client numbered its entries separately.
    /// - The file records an operation as a single entry, rather than as an invocation and a
    ///   completion. The indices then do not show which operations overlap.
    pub(in crate::reader) fn infer_order_by_index(&mut self) {
        if self.dialect.order().is_some() || self.has_single_entry_operations || !self.has_indices()
        {
            return;
        }
        let indices = self.entries.iter().map(|entry| entry.index);
        if indices
            .filter(|index| *index != NO_INDEX)
            .is_sorted_by(|a, b| a < b)
        {
            // The second argument of `infer_order` is true if Jepsen would order the entries
            // differently.
            return self.dialect.infer_order(Order::Index, false);
        }
        let mut sorted = self.entries.clone();
        sort_by_index(&mut sorted);
        if !sorted.is_sorted_by(|a, b| a.index < b.index && b.index != NO_INDEX) {
            return;
        }
        if is_well_formed(&self.entries) && !is_well_formed(&sorted) {
            self.keep_file_order("indices");
        } else {
            self.dialect.infer_order(Order::Index, false);
        }
    }

    /// Decides whether to order the entries by time, if no order is set yet. Call this method after
    /// `assign_processes`.
    ///
    /// The times may be in a field that the parser did not recognize. If that seems to be the case,
    /// this method sets `fatal_problem` to a hint for the user.
    pub(in crate::reader) fn infer_order_by_time(&mut self) {
        let is_order_unset = self.dialect.order().is_none();
        self.fatal_problem = self.missing_start_or_end_hint();
        if self.fatal_problem.is_none() && is_order_unset {
            self.fatal_problem = self.time_field_hint();
        }
        if self.has_single_entry_operations {
            return self.dialect.infer_order(Order::Time, false);
        }
        if self.dialect.is_order_declared() || self.is_sorted_by_time_or_untimed() {
            return self.dialect.infer_order(Order::File, false);
        }
        let is_concatenated = is_concatenated(&self.entries);
        if !is_order_unset {
            let note = "the entries were taken in the order of their indices; if their times give the order, use \
                        --field ignore=index";
            if is_concatenated {
                self.notes.push(note.to_owned());
            }
        } else if self.would_time_order_be_malformed() {
            self.keep_file_order("times");
        } else {
            self.dialect.infer_order(Order::Time, self.has_indices());
            let ignore_option = format_option(
                "field",
                "ignore",
                self.cells.interned_text(self.time_field_name),
            );
            if !is_concatenated {
                self.notes.push(format!(
                    "the entries were put into the order of their times; if the clocks of clients differ and the \
                     file has the true order, use {ignore_option}"
                ));
            }
        }
    }

    fn keep_file_order(&mut self, rejected_sort_key: &str) {
        self.dialect.infer_order(Order::File, true);
        self.notes.push(format!(
            "the entries were taken in the order of the file, because by their {rejected_sort_key} an operation would end \
             before it begins, or overlap with another operation of the same client"
        ));
    }

    /// Returns whether sorting by time is unnecessary or impossible. It is unnecessary if the
    /// clients' entries are already in time order, and impossible if one of those entries has no
    /// time.
    fn is_sorted_by_time_or_untimed(&self) -> bool {
        let client_entries = || self.entries.iter().filter(|entry| entry.client().is_some());
        client_entries().is_sorted_by_key(|entry| entry.timestamp)
            || client_entries().any(|entry| entry.timestamp.is_none())
    }

    /// Returns whether the history is well-formed in file order, but not in time order.
    fn would_time_order_be_malformed(&self) -> bool {
        let mut latest_time_by_client = HashMap::default();
        let are_times_sorted_per_client = self.entries.iter().all(|entry| {
            let previous_time = latest_time_by_client.insert(entry.process, entry.timestamp);
            previous_time.is_none_or(|previous_time| previous_time <= entry.timestamp)
        });
        if are_times_sorted_per_client || !is_well_formed(&self.entries) {
            return false;
        }
        let mut sorted = self.entries.clone();
        sort_by_time(&mut sorted);
        !is_well_formed(&sorted)
    }
}

/// Returns whether the entries look like several logs that were concatenated. The function splits
/// the entries wherever the time decreases, and checks that no client appears in two of the parts.
fn is_concatenated(entries: &[Entry]) -> bool {
    let mut earlier_clients: BTreeSet<u64> = BTreeSet::new();
    let mut client_entries = entries
        .iter()
        .filter(|entry| entry.client().is_some())
        .peekable();
    while let Some(mut previous) = client_entries.next() {
        let mut clients = BTreeSet::from([previous.process.bits()]);
        while let Some(next) = client_entries.next_if(|next| previous.timestamp <= next.timestamp) {
            clients.insert(next.process.bits());
            previous = next;
        }
        if !earlier_clients.is_disjoint(&clients) {
            return false;
        }
        earlier_clients.extend(clients);
    }
    true
}

fn is_well_formed(entries: &[Entry]) -> bool {
    let (_, do_clients_alternate) = pair_entries(entries, false);
    do_clients_alternate
}
