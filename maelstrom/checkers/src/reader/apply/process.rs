//! Assigns a process to each entry (invocation or completion) of a history file. An entry from a
//! client gets that client's number. Every other entry belongs to the nemesis.
//!
//! An entry stores each of its fields as a `Cell`, a compact handle to a value. This module uses a
//! cell's raw bits (a `u64`) to identify a process.

use std::collections::BTreeSet;
use std::collections::btree_map::{self, BTreeMap};

use anyhow::Result;
use foldhash::HashSet;

use crate::edn::Cell;
use crate::history::Kind;
use crate::reader::parse::source::error_at_line;
use crate::reader::{Entry, Transcript};

/// The process field of an entry, as written in the file.
#[derive(Clone, Debug, PartialEq, Eq)]
enum RecordedProcess {
    Number(u64),
    Name(String),
    Nemesis,
    Missing,
}

impl RecordedProcess {
    fn number(&self) -> Option<u64> {
        match self {
            RecordedProcess::Number(number) => Some(*number),
            _ => None,
        }
    }

    fn is_name(&self) -> bool {
        matches!(self, RecordedProcess::Name(_))
    }
}

impl Transcript {
    /// Assigns each client a number. The file may identify its processes by number or by name:
    ///
    /// - If no process has a number, every process is a client unless its name is `nemesis`.
    /// - If some processes have numbers, a named process is treated as the nemesis, as in Jepsen.
    ///   The exception is a named process that behaves like a client: it successfully calls a
    ///   function (such as `read`) that a numbered client also calls.
    pub(in crate::reader) fn assign_processes(&mut self) -> Result<()> {
        let is_number = |entry: &Entry| entry.process.as_int().is_some_and(|number| number >= 0);
        if self.entries.iter().all(is_number) {
            return Ok(());
        }
        let recorded_by_cell = self.recorded_processes()?;
        let max_number = recorded_by_cell
            .values()
            .filter_map(RecordedProcess::number)
            .max();
        let has_numbers = max_number.is_some();
        let has_names = recorded_by_cell.values().any(RecordedProcess::is_name);
        if !has_numbers && !has_names {
            return self.infer_anonymous_clients();
        }
        let named_clients = if has_numbers && has_names {
            self.named_clients(&recorded_by_cell)
        } else {
            BTreeSet::new()
        };
        let first_free_number = max_number.map_or(0, |number| number + 1);
        let mut number_by_name: BTreeMap<&str, u64> = BTreeMap::new();
        let mut name_treated_as_nemesis = None;
        for entry in &mut self.entries {
            let number = match &recorded_by_cell[&entry.process.bits()] {
                RecordedProcess::Number(number) => Some(*number),
                RecordedProcess::Name(name)
                    if has_numbers && !named_clients.contains(&entry.process.bits()) =>
                {
                    // Treat the process as the nemesis. A nemesis normally has only `info` entries.
                    // If this process has any other kind, it may really be a client, so remember
                    // its name in order to tell the user.
                    if entry.kind.is_some_and(|kind| kind != Kind::Info) {
                        name_treated_as_nemesis.get_or_insert(name);
                    }
                    None
                }
                RecordedProcess::Name(name) => {
                    let next = first_free_number + number_by_name.len() as u64;
                    Some(*number_by_name.entry(name).or_insert(next))
                }
                RecordedProcess::Nemesis => None,
                // An `info` entry without a process is either a fault or a client's completion.
                // Assigning it to the nemesis is safe even in the second case. The client's
                // operation then has no completion, which is equivalent to completing with `info`.
                RecordedProcess::Missing if entry.kind == Some(Kind::Info) => None,
                RecordedProcess::Missing => {
                    let message = "an operation needs a :process, as others here have one";
                    return Err(error_at_line(entry.line, message));
                }
            };
            entry.process = process_cell(number);
        }
        if let Some(name) = name_treated_as_nemesis {
            self.notes.push(format!(
                "process {name} is not a number like the others, so it was read as the nemesis"
            ));
        }
        Ok(())
    }

    /// Returns the distinct processes of the file, keyed by the bits of their cells.
    fn recorded_processes(&self) -> Result<BTreeMap<u64, RecordedProcess>> {
        let mut recorded_by_cell = BTreeMap::new();
        for entry in &self.entries {
            if let btree_map::Entry::Vacant(slot) = recorded_by_cell.entry(entry.process.bits()) {
                slot.insert(self.recorded_process(entry)?);
            }
        }
        Ok(recorded_by_cell)
    }

    /// Returns the named processes that behave like clients, as the bits of their cells. Such a
    /// process successfully calls a function that some numbered process also calls.
    fn named_clients(&self, recorded_by_cell: &BTreeMap<u64, RecordedProcess>) -> BTreeSet<u64> {
        let mut client_functions = HashSet::default();
        let mut named_process_calls = BTreeSet::new();
        for entry in &self.entries {
            let process = entry.process.bits();
            match recorded_by_cell[&process] {
                RecordedProcess::Number(_) => {
                    client_functions.insert(entry.function);
                }
                RecordedProcess::Name(_) if entry.kind == Some(Kind::Ok) => {
                    named_process_calls.insert((process, entry.function));
                }
                _ => {}
            }
        }
        named_process_calls.retain(|(_, function)| client_functions.contains(function));
        named_process_calls
            .into_iter()
            .map(|(process, _)| process)
            .collect()
    }

    fn recorded_process(&self, entry: &Entry) -> Result<RecordedProcess> {
        let cell = entry.process;
        if cell.is_nil_or_absent() {
            return Ok(RecordedProcess::Missing);
        }
        if let Some(number) = self.cells.coerce_to_int(cell) {
            if number < 0 && entry.kind == Some(Kind::Info) {
                return Ok(RecordedProcess::Nemesis);
            }
            let error = || {
                let message = format!(
                    ":process must be a non-negative integer, a name or :nemesis, not {number}"
                );
                error_at_line(entry.line, message)
            };
            return u64::try_from(number)
                .map(RecordedProcess::Number)
                .map_err(|_| error());
        }
        let name = match self.cells.as_name(cell) {
            Some(name) => name.trim().trim_start_matches(':').to_owned(),
            None => self.cells.value(cell).to_string(),
        };
        Ok(if name.eq_ignore_ascii_case("nemesis") {
            RecordedProcess::Nemesis
        } else {
            RecordedProcess::Name(name)
        })
    }

    /// Makes up client numbers for a file that identifies no clients. Each invocation gets a new
    /// number. Each completion gets the number of the matching open invocation (one that has no
    /// completion yet). Returns an error if a completion matches several invocations, or if an `ok`
    /// or `fail` completion matches none.
    fn infer_anonymous_clients(&mut self) -> Result<()> {
        let mut open_invocations: Vec<(u64, Entry)> = Vec::new();
        let mut next_client = 0;
        for position in 0..self.entries.len() {
            let entry = self.entries[position];
            let number = if !entry.process.is_nil_or_absent() {
                // The file identifies no clients, so an entry that has a process belongs to the
                // nemesis.
                None
            } else if entry.kind == Some(Kind::Invoke) || self.lacks_invocations {
                let client = next_client;
                next_client += 1;
                open_invocations.push((client, entry));
                Some(client)
            } else {
                self.close_invocation(&entry, &mut open_invocations).map_err(|reason| {
                    let message = format!(
                        "an operation needs a :process: without it, {reason}. If it has another name, use --field \
                         process=NAME"
                    );
                    error_at_line(entry.line, message)
                })?
            };
            self.entries[position].process = process_cell(number);
        }
        Ok(())
    }

    /// Removes the invocation that matches `completion` from `open_invocations`, and returns its
    /// client. Returns `None` for an `info` entry that matches no invocation.
    fn close_invocation(
        &self,
        completion: &Entry,
        open_invocations: &mut Vec<(u64, Entry)>,
    ) -> Result<Option<u64>, &'static str> {
        let is_match =
            |(_, invocation): &(u64, Entry)| self.matches_invocation(completion, invocation);
        let Some(position) = open_invocations.iter().position(is_match) else {
            if completion.kind == Some(Kind::Info) {
                return Ok(None);
            }
            return Err("this entry matches no open invocation");
        };
        if open_invocations[position + 1..].iter().any(is_match) {
            return Err("this entry matches several open invocations");
        }
        let (client, _) = open_invocations.remove(position);
        Ok(Some(client))
    }

    /// Returns whether a completion can belong to an invocation.
    fn matches_invocation(&self, completion: &Entry, invocation: &Entry) -> bool {
        // Some files record a whole operation as a single entry. An earlier pass has split each
        // such entry into an invocation and a completion, and has given both the same operation ID.
        if self.has_single_entry_operations {
            return completion.operation_id == invocation.operation_id;
        }
        let [completion_function, invocation_function] =
            [completion, invocation].map(|entry| self.cells.interned_text(entry.function));
        // Function ID 0 means that the completion omits the function.
        (completion.function == 0 || completion_function.eq_ignore_ascii_case(invocation_function))
            && self.is_compatible_response(completion.value, invocation.value)
    }

    /// Returns whether a completion's value (`response`) is consistent with an invocation's value
    /// (`argument`). A nil or absent value matches anything.
    fn is_compatible_response(&self, response: Cell, argument: Cell) -> bool {
        if argument.is_nil_or_absent() || response.is_nil_or_absent() {
            return true;
        }
        match (self.cells.as_seq(response), self.cells.as_seq(argument)) {
            (Some(response), Some(argument)) if response.len() == argument.len() => {
                let mut parts = response.iter().zip(argument);
                parts.all(|(response, argument)| self.is_compatible_response(*response, *argument))
            }
            _ => self.cells.are_equal(response, argument),
        }
    }
}

/// Returns the cell for a client's number. `None` stands for the nemesis, whose cell is nil.
fn process_cell(number: Option<u64>) -> Cell {
    let number = number.and_then(|number| i64::try_from(number).ok());
    number.and_then(Cell::int).unwrap_or(Cell::NIL)
}
