//! Assigns a process to each entry. Clients get numbers, and all other entries belong to the nemesis.

use std::collections::BTreeSet;
use std::collections::btree_map::{self, BTreeMap};

use anyhow::Result;
use foldhash::HashSet;

use crate::edn::Cell;
use crate::external::reader::parse::source::at_line;
use crate::external::reader::{Entry, Transcript};
use crate::history::Kind;

/// The process as an entry records it.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Who {
    Number(u64),
    Name(String),
    Nemesis,
    Nobody,
}

impl Transcript {
    /// Assigns each client a number. As in Jepsen, a named process among numbered ones is the
    /// nemesis, unless it completes a function that a numbered client also calls.
    pub(in crate::external) fn processes(&mut self) -> Result<()> {
        let is_number = |entry: &Entry| entry.process.as_int().is_some_and(|number| number >= 0);
        if self.entries.iter().all(is_number) {
            return Ok(());
        }
        let mut known: BTreeMap<u64, Who> = BTreeMap::new();
        for entry in &self.entries {
            if let btree_map::Entry::Vacant(new) = known.entry(entry.process.bits()) {
                new.insert(self.who(entry)?);
            }
        }
        let has_numbers = known.values().any(|who| matches!(who, Who::Number(_)));
        if !has_numbers && !known.values().any(|who| matches!(who, Who::Name(_))) {
            return self.anonymous();
        }
        let named_clients = if has_numbers {
            self.named_clients(&known)
        } else {
            BTreeSet::new()
        };
        let taken = known.values().filter_map(|who| match who {
            Who::Number(number) => Some(number + 1),
            _ => None,
        });
        let first_free = taken.max().unwrap_or(0);
        let mut numbers: BTreeMap<&str, u64> = BTreeMap::new();
        let mut other = None;
        for entry in &mut self.entries {
            let number = match &known[&entry.process.bits()] {
                Who::Number(number) => Some(*number),
                Who::Name(name)
                    if has_numbers && !named_clients.contains(&entry.process.bits()) =>
                {
                    other = other.or(entry.kind.filter(|kind| *kind != Kind::Info).map(|_| name));
                    None
                }
                Who::Name(name) => {
                    let next = first_free + numbers.len() as u64;
                    Some(*numbers.entry(name).or_insert(next))
                }
                Who::Nemesis => None,
                // An `info` entry without a process is either a fault or a completion. Assigning it to
                // the nemesis leaves any such operation indeterminate.
                Who::Nobody if entry.kind == Some(Kind::Info) => None,
                Who::Nobody => {
                    let why = "an operation needs a :process, as others here have one";
                    return Err(at_line(entry.line, why));
                }
            };
            entry.process = client(number);
        }
        self.notes.extend(other.map(|name| {
            format!("process {name} is not a number like the others, so it was read as the nemesis")
        }));
        Ok(())
    }

    /// Returns the named processes that complete a function that a numbered process also calls.
    fn named_clients(&self, known: &BTreeMap<u64, Who>) -> BTreeSet<u64> {
        let (mut numbered_functions, mut named_functions) = (HashSet::default(), BTreeSet::new());
        if !known.values().any(|who| matches!(who, Who::Name(_))) {
            return BTreeSet::new();
        }
        for entry in &self.entries {
            let process = entry.process.bits();
            match known[&process] {
                Who::Number(_) => _ = numbered_functions.insert(entry.function),
                Who::Name(_) if entry.kind == Some(Kind::Ok) => {
                    _ = named_functions.insert((process, entry.function))
                }
                _ => {}
            }
        }
        named_functions.retain(|(_, function)| numbered_functions.contains(function));
        named_functions
            .into_iter()
            .map(|(process, _)| process)
            .collect()
    }

    fn who(&self, entry: &Entry) -> Result<Who> {
        let cell = entry.process;
        if cell.is_nothing() {
            return Ok(Who::Nobody);
        }
        if let Some(number) = self.cells.whole(cell) {
            if number < 0 && entry.kind == Some(Kind::Info) {
                return Ok(Who::Nemesis);
            }
            let why = || {
                let why = format!(
                    ":process must be a non-negative integer, a name or :nemesis, not {number}"
                );
                at_line(entry.line, why)
            };
            return u64::try_from(number).map(Who::Number).map_err(|_| why());
        }
        let name = match self.cells.as_name(cell) {
            Some(name) => name.trim().trim_start_matches(':').to_owned(),
            None => self.cells.value(cell).to_string(),
        };
        Ok(match name.eq_ignore_ascii_case("nemesis") {
            true => Who::Nemesis,
            false => Who::Name(name),
        })
    }

    /// Assigns each operation its own client, and matches each completion with its only possible
    /// invocation.
    fn anonymous(&mut self) -> Result<()> {
        let mut open: Vec<(u64, Entry)> = Vec::new();
        let mut next = 0;
        for position in 0..self.entries.len() {
            let entry = self.entries[position];
            let number = if !entry.process.is_nothing() {
                None
            } else if entry.kind == Some(Kind::Invoke) || self.lacks_invocations {
                open.push((next, entry));
                next += 1;
                Some(next - 1)
            } else {
                let fits = |position: &usize| self.completes(&entry, &open[*position].1);
                let mut fitting = (0..open.len()).filter(fits);
                let why = match (fitting.next(), fitting.next()) {
                    (Some(invocation), None) => Ok(Some(open.remove(invocation).0)),
                    (None, _) if entry.kind == Some(Kind::Info) => Ok(None),
                    (None, _) => Err("this entry matches no open invocation"),
                    (Some(_), Some(_)) => Err("this entry matches several open invocations"),
                };
                why.map_err(|why| {
                    let why = format!(
                        "an operation needs a :process: without it, {why}. If it has another name, use --field \
                         process=NAME"
                    );
                    at_line(entry.line, why)
                })?
            };
            self.entries[position].process = client(number);
        }
        Ok(())
    }

    /// Returns whether a completion can belong to an invocation.
    fn completes(&self, completion: &Entry, invocation: &Entry) -> bool {
        if self.has_spans {
            return completion.number == invocation.number;
        }
        let [completed, invoked] =
            [completion, invocation].map(|entry| self.cells.named(entry.function));
        (completion.function == 0 || completed.eq_ignore_ascii_case(invoked))
            && self.can_answer(completion.value, invocation.value)
    }

    /// Returns whether a completion with the value `answer` can belong to an invocation with the
    /// value `requested`.
    fn can_answer(&self, answer: Cell, requested: Cell) -> bool {
        match (self.cells.as_seq(answer), self.cells.as_seq(requested)) {
            _ if requested.is_nothing() || answer.is_nothing() => true,
            (Some(answer), Some(requested)) if answer.len() == requested.len() => {
                let mut parts = answer.iter().zip(requested);
                parts.all(|(answer, requested)| self.can_answer(*answer, *requested))
            }
            _ => self.cells.are_equal(answer, requested),
        }
    }
}

fn client(number: Option<u64>) -> Cell {
    let number = number.and_then(|number| i64::try_from(number).ok());
    number.and_then(Cell::int).unwrap_or(Cell::NIL)
}
