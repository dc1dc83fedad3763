//! Infers what gives the order of the entries: their indices, their times, or the file.

use std::collections::BTreeSet;

use foldhash::HashMap;

use crate::external::reader::apply::order::{sort_by_index, sort_by_time};
use crate::external::reader::choice::option;
use crate::external::reader::dialect::Order;
use crate::external::reader::pairs::pairs;
use crate::external::reader::{Entry, NO_INDEX, Transcript};

impl Transcript {
    /// Decides whether the indices give the order. Those that repeat count the entries of each client, and those of whole
    /// operations do not say what overlaps.
    pub(in crate::external) fn infer_order_by_index(&mut self) {
        if self.dialect.order().is_some() || self.has_spans || !self.has_indices() {
            return;
        }
        let indices = self.entries.iter().map(|entry| entry.index);
        if indices
            .filter(|index| *index != NO_INDEX)
            .is_sorted_by(|a, b| a < b)
        {
            return self.dialect.infer_order(Order::Index, false);
        }
        let mut sorted = self.entries.clone();
        sort_by_index(&mut sorted);
        if !sorted.is_sorted_by(|a, b| a.index < b.index && b.index != NO_INDEX) {
            return;
        }
        if is_well_formed(&self.entries) && !is_well_formed(&sorted) {
            self.keep_order_of_file("indices");
        } else {
            self.dialect.infer_order(Order::Index, false);
        }
    }

    /// Decides whether the times give the order, if nothing else does. The clients must have their numbers.
    pub(in crate::external) fn infer_order_by_time(&mut self) {
        let is_open = self.dialect.order().is_none();
        self.obstacle = (self.unknown_spans()).or_else(|| is_open.then(|| self.unknown_time())?);
        if self.has_spans {
            return self.dialect.infer_order(Order::Time, false);
        }
        if self.dialect.is_order_given() || self.is_in_time() {
            return self.dialect.infer_order(Order::File, false);
        }
        let are_apart = are_apart(&self.entries);
        if !is_open {
            let note = "the entries were taken in the order of their indices; if their times give the order, say --field \
                        ignore=index";
            self.notes.extend(are_apart.then(|| note.to_owned()));
        } else if self.times_break_operations() {
            self.keep_order_of_file("times");
        } else {
            self.dialect.infer_order(Order::Time, self.has_indices());
            let ignore = option("field", "ignore", self.cells.named(self.time_name));
            self.notes.extend((!are_apart).then(|| {
                format!(
                    "the entries were put into the order of their times; if the clocks of clients differ and the file has \
                     the true order, say {ignore}"
                )
            }));
        }
    }

    fn keep_order_of_file(&mut self, contradicting: &str) {
        self.dialect.infer_order(Order::File, true);
        self.notes.push(format!(
            "the entries were taken in the order of the file, because by their {contradicting} an operation would end \
             before it begins, or overlap with another of its client"
        ));
    }

    /// Returns whether the times give no other order than the file does.
    fn is_in_time(&self) -> bool {
        let clients = || self.entries.iter().filter(|entry| entry.client().is_some());
        clients().is_sorted_by_key(|entry| entry.moment)
            || clients().any(|entry| entry.moment.is_none())
    }

    /// Returns whether the history is well-formed in the order of the file, and not in that of the times.
    fn times_break_operations(&self) -> bool {
        let mut latest = HashMap::default();
        let each_client_ascends = self
            .entries
            .iter()
            .all(|entry| latest.insert(entry.process, entry.moment) <= Some(entry.moment));
        if each_client_ascends || !is_well_formed(&self.entries) {
            return false;
        }
        let mut sorted = self.entries.clone();
        sort_by_time(&mut sorted);
        !is_well_formed(&sorted)
    }
}

/// Whether each stretch of ascending times has clients of its own, as if one log had been written after the other.
fn are_apart(entries: &[Entry]) -> bool {
    let mut ended: BTreeSet<u64> = BTreeSet::new();
    let mut timed = entries
        .iter()
        .filter(|entry| entry.client().is_some())
        .peekable();
    while let Some(mut last) = timed.next() {
        let mut clients = BTreeSet::from([last.process.bits()]);
        while let Some(next) = timed.next_if(|next| last.moment <= next.moment) {
            clients.insert(next.process.bits());
            last = next;
        }
        if !ended.is_disjoint(&clients) {
            return false;
        }
        ended.extend(clients);
    }
    true
}

/// Whether each client does one operation at a time, and begins it before it ends.
fn is_well_formed(entries: &[Entry]) -> bool {
    pairs(entries, false).1
}
