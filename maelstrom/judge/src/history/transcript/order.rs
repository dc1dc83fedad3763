//! The order in which the entries of a file happened.

use std::collections::{BTreeMap, BTreeSet};

use super::pairs::pairs;
use super::{Entry, Field, NO_INDEX, Transcript};
use crate::history::Kind;

impl Transcript {
    /// Puts the entries into the order of their indices, if these do not ascend in the text, or into that of their
    /// times, if the text lists the entries of some clients after those of others.
    pub(super) fn order(&mut self) {
        // Indices that repeat count the entries of each client, and say nothing about those of others.
        let indices = self.entries.iter().map(|entry| entry.index);
        let mut indices: Vec<u32> = indices.filter(|index| *index != NO_INDEX).collect();
        let ascend = indices.is_sorted_by(|a, b| a < b);
        indices.sort_unstable();
        indices.dedup();
        let is_by_index = !self.has_spans && !ascend && indices.len() == self.entries.len();
        let has_indices = is_by_index || ascend && !indices.is_empty();
        let unknown = (!has_indices).then(|| self.unknown_time()).flatten();
        self.obstacle = self.unknown_spans().or(unknown);
        if !is_by_index && !self.has_spans && (has_indices || !is_out_of_time(&self.entries)) {
            return;
        }
        let mut sorted = self.entries.clone();
        let mut guess = None;
        if is_by_index {
            sorted.sort_by_key(|entry| entry.index);
        } else {
            sorted.sort_by_key(|entry| entry.moment);
            guess = untie(&mut sorted);
        }
        // An order in which operations end before they begin is not the one in which they happened.
        if self.has_spans || !is_well_formed(&self.entries) || is_well_formed(&sorted) {
            (self.entries, self.guess) = (sorted, guess);
        }
        if !is_by_index {
            let entries = self.entries.iter_mut();
            entries.for_each(|entry| entry.index = NO_INDEX);
        }
    }

    /// The number in a field whose meaning is not known.
    fn number_in(&self, entry: &Entry, name: u32) -> Option<f64> {
        let mut fields = self.further(entry);
        let field = fields.find(|it| it.name == name && it.field == Field::Other);
        self.cells.value(field?.value).as_number()
    }

    /// Finds out whether entries speak of whole operations, and say in fields of unknown names when these began or ended.
    /// Without both times all operations would overlap, and nearly every history would be valid.
    fn unknown_spans(&self) -> Option<String> {
        let (first, entries) = (self.entries.first()?, || self.entries.iter());
        let names = || self.further(first).map(|field| field.name);
        let times = |a, b| entries().map(move |entry| [a, b].map(|it| self.number_in(entry, it)));
        // Each operation begins before it ends, and one begins after the first has ended.
        let are_ends = |&[a, b]: &[u32; 2]| {
            times(a, b).all(|[a, b]| a.is_some() && a <= b)
                && times(a, b).any(|[a, b]| a < b)
                && times(a, b).any(|[a, _]| a > self.number_in(first, b))
        };
        let advice = r#"entries for whole operations need both times, as "start" and "end""#;
        if self.lacks_invocations {
            let mut pairs = names().flat_map(|a| names().map(move |b| [a, b]));
            let [a, b] = pairs.find(are_ends)?.map(|name| self.cells.named(name));
            return Some(format!("{advice}; here they may be {a:?} and {b:?}"));
        }
        let timed = || entries().filter(|entry| !entry.moment.is_none());
        let lacks = |begins| timed().all(|entry| (entry.kind == Some(Kind::Invoke)) != begins);
        (self.has_spans && (lacks(true) || lacks(false))).then(|| advice.to_owned())
    }

    /// Finds out whether the file lists one client after the other, with a number in each entry that ascends for each
    /// client and that is not known to be the time.
    fn unknown_time(&self) -> Option<String> {
        let entries = &self.entries;
        if entries.iter().any(|entry| !entry.moment.is_none()) {
            return None;
        }
        let process = |entry: &Entry| entry.process.bits();
        let of_clients: Vec<&[Entry]> = entries.chunk_by(|a, b| process(a) == process(b)).collect();
        let clients: BTreeSet<u64> = entries.iter().map(process).collect();
        if clients.len() < 2 || clients.len() != of_clients.len() || clients.len() == entries.len()
        {
            return None;
        }
        let is_time = |name: &u32| {
            let number = |entry: &Entry| self.number_in(entry, *name);
            let ascends = |entries: &&[Entry]| {
                number(&entries[0]).is_some() && entries.is_sorted_by(|a, b| number(a) < number(b))
            };
            // Numbers that begin anew with each client count its own entries.
            let differ = of_clients
                .iter()
                .any(|own| number(&own[0]) != number(&entries[0]));
            of_clients.iter().all(ascends) && differ && !entries.is_sorted_by_key(number)
        };
        let mut names = self.further(entries.first()?).map(|field| field.name);
        let name = self.cells.named(names.find(is_time)?);
        Some(format!(
            "the file lists one client after the other, so their operations have to be merged by time. If {name:?} is the \
             time, call it \"time\""
        ))
    }
}

/// Whether times tell another order than the text. Clocks that were read a moment before the entry was written do not
/// count.
fn is_out_of_time(entries: &[Entry]) -> bool {
    !entries.is_sorted_by_key(|entry| entry.moment)
        && !entries.iter().any(|entry| entry.moment.is_none())
        && (are_apart(entries) || !is_well_formed(entries))
}

/// Whether each stretch of ascending times has clients of its own, as if one log had been written after the other.
fn are_apart(entries: &[Entry]) -> bool {
    let mut ended: BTreeSet<u64> = BTreeSet::new();
    let stretches = entries.chunk_by(|a, b| a.moment <= b.moment);
    for stretch in stretches {
        let clients: BTreeSet<u64> = stretch.iter().map(|entry| entry.process.bits()).collect();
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
        rounds.sort_by_key(|(round, client, _)| (*round, *client));
        let mut together = rounds.chunk_by(|a, b| a.0 == b.0 && a.0 % 2 == 1 && a.0 < usize::MAX);
        let guessed = together.find(|entries| entries.len() > 1);
        guess = guess.or(guessed.map(|entries| entries[0].2.line));
        for (entry, (.., next)) in tied.iter_mut().zip(rounds) {
            *entry = next;
        }
    }
    guess
}
