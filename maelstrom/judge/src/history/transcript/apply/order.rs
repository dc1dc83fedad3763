//! The order in which the entries of a file happened.

use std::collections::{BTreeMap, BTreeSet};

use crate::history::Kind;
use crate::history::transcript::dialect::option;
use crate::history::transcript::pairs::{own_client, pairs};
use crate::history::transcript::{Entry, Moment, NO_INDEX, Transcript};
use crate::sort::Sort;

impl Transcript {
    /// Puts the entries into the order of their indices. Returns whether they have any that tell an order: those that repeat
    /// count the entries of each client, and those of whole operations do not say what overlaps.
    pub(super) fn order_by_index(&mut self) -> bool {
        if self.has_spans {
            return false;
        }
        let indices = self.entries.iter().map(|entry| entry.index);
        let mut indices = indices.filter(|index| *index != NO_INDEX).peekable();
        if indices.peek().is_none() || indices.is_sorted_by(|a, b| a < b) {
            return self.entries.iter().any(|entry| entry.index != NO_INDEX);
        }
        let mut sorted = self.entries.clone();
        sorted.order_by_key(|entry| entry.index);
        let differ = sorted.is_sorted_by(|a, b| a.index < b.index && b.index != NO_INDEX);
        if differ && self.may_become(&sorted) {
            self.entries = sorted;
        }
        differ
    }

    /// Puts the entries into the order of their times, unless indices tell the order.
    pub(super) fn order_by_time(&mut self, has_indices: bool) {
        let unknown = (!has_indices).then(|| self.unknown_time()).flatten();
        self.obstacle = self.unknown_spans().or(unknown);
        if self.is_in_time() {
            return;
        }
        let are_apart = !self.has_spans && are_apart(&self.entries);
        if has_indices {
            let note = "the entries were taken in the order of their indices; if their times tell the order, say --field \
                        ignore=index";
            self.notes.extend(are_apart.then(|| note.to_owned()));
            return;
        }
        let mut sorted = match self.has_spans {
            true => std::mem::take(&mut self.entries),
            false => self.entries.clone(),
        };
        // Faults may come without a time.
        let mut latest = Moment::NONE;
        for entry in &mut sorted {
            latest = Some(entry.moment)
                .filter(|it| !it.is_none())
                .unwrap_or(latest);
            (entry.moment, entry.index) = (latest, NO_INDEX);
        }
        sorted.sort_by_key(|entry| entry.moment);
        let guess = untie(&mut sorted);
        if !self.has_spans && !self.may_become(&sorted) {
            return;
        }
        (self.entries, self.guess) = (sorted, guess);
        if self.has_spans {
            self.separate_clients();
        } else if !are_apart {
            let name = self.cells.named(self.time_name);
            self.notes.push(format!(
                "the entries were put into the order of their times; if the clocks of clients differ and the file has \
                 the true order, say {}",
                option("field", "ignore", name)
            ));
        }
    }

    /// Whether times tell no other order than the text does.
    fn is_in_time(&self) -> bool {
        let clients = || self.entries.iter().filter(|entry| entry.client().is_some());
        !self.has_spans
            && (clients().is_sorted_by_key(|entry| entry.moment)
                || clients().any(|entry| entry.moment.is_none()))
    }

    /// An order in which operations end before they begin is not the one in which they happened.
    fn may_become(&self, sorted: &[Entry]) -> bool {
        !is_well_formed(&self.entries) || is_well_formed(sorted)
    }

    /// Gives each whole operation a client of its own, if some of one client overlap: its times say all about it.
    fn separate_clients(&mut self) {
        let backwards = self.ends_before_it_begins();
        if let Some(line) = backwards {
            self.obstacle = Some(format!(
                "the operation in line {line} ends before it begins"
            ));
        }
        if backwards.is_some() || self.has_invocations || self.pairs().1 {
            return;
        }
        let clients = self.entries.iter_mut().filter(|it| it.client().is_some());
        clients.for_each(|entry| entry.process = own_client(entry.number as usize / 2));
        let note =
            "operations of one client overlap, so each was taken for that of a client of its own";
        self.notes.push(note.to_owned());
    }

    /// The line of the first whole operation whose completion comes before its invocation.
    fn ends_before_it_begins(&self) -> Option<u32> {
        let mut has_begun = vec![false; self.entries.len()];
        let mut whole = self.entries.iter().filter(|entry| entry.is_whole);
        let backwards = whole.find(|entry| {
            let has_begun = &mut has_begun[entry.number as usize];
            *has_begun |= entry.kind == Some(Kind::Invoke);
            !*has_begun
        });
        backwards.map(|entry| entry.line)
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

/// Orders entries with the same time so that as many operations overlap as possible: one ends only when its client goes on
/// to the next. Returns the line of the first entry whose place is a guess, since several clients go on at the same time.
fn untie(entries: &mut [Entry]) -> Option<u32> {
    let mut guess = None;
    for tied in entries.chunk_by_mut(|a, b| a.moment == b.moment) {
        if tied.len() < 2 {
            continue;
        }
        // In even rounds clients begin operations, and in odd ones they end them to go on.
        let mut rounds: Vec<(usize, u64, Entry)> = Vec::with_capacity(tied.len());
        let mut latest: BTreeMap<u64, usize> = BTreeMap::new();
        for entry in tied.iter() {
            let client = entry.process.bits();
            let next = latest.get(&client).map_or(0, |place| rounds[*place].0 + 1);
            let begins = entry.kind == Some(Kind::Invoke);
            latest.insert(client, rounds.len());
            rounds.push((
                next + usize::from(begins == (next % 2 == 1)),
                client,
                *entry,
            ));
        }
        for place in latest.into_values() {
            if rounds[place].0 % 2 == 1 {
                rounds[place].0 = usize::MAX;
            }
        }
        rounds.order_by_key(|(round, client, _)| (*round, *client));
        let mut together = rounds.chunk_by(|a, b| a.0 == b.0 && a.0 % 2 == 1 && a.0 < usize::MAX);
        let guessed = together.find(|entries| entries.len() > 1);
        guess = guess.or(guessed.map(|entries| entries[0].2.line));
        for (entry, (.., next)) in tied.iter_mut().zip(rounds) {
            *entry = next;
        }
    }
    guess
}
