//! Loads what a run recorded besides its history, from memory or from its directory.

use std::borrow::Cow;
use std::cell::Ref;
use std::fs::File;
use std::io::BufReader;
use std::path::Path;
use std::rc::Rc;

use anyhow::{Context, Result};

use super::Run;
use crate::analysis::maelstrom_run;
use crate::cluster::net::MemoryLog;
use crate::cluster::trace::{Log, MessageTable, RecoveryRecord, StateLog};
use crate::history::History;
use crate::run::store::{MESSAGES_FILE, NET_JOURNAL, RunDirectory};

/// The key of [bytes/op](MessageTable::server_bytes_per_op) in a run's `results.json`. Its value is `null` if the
/// metric cannot be measured.
pub const BYTES_KEY: &str = "bytes-per-op";

/// What a run recorded besides its history.
#[derive(Default)]
pub struct RunTrace {
    /// The messages up to the end of the history, or `None` if they are not available.
    pub messages: Option<MessageTable>,
    /// The states that the nodes reported.
    pub states: StateLog,
    /// The nodes' log lines.
    pub log: Log,
    /// The phases after the history, with their faults and messages.
    pub recovery: RecoveryRecord,
}

impl RunTrace {
    /// Reads the trace that Eddy has streamed to `directory`. A part that cannot be read is left empty, and adds a line to
    /// `problems`.
    fn read(path: &Path, with_messages: bool, problems: &mut Vec<String>) -> RunTrace {
        let directory = RunDirectory::open(path);
        let log = directory.file(MESSAGES_FILE);
        let messages = (with_messages && log.is_file()).then(|| read_message_log(&log));
        RunTrace {
            messages: or_empty(messages.transpose(), "messages", problems),
            states: or_empty(directory.states(), "nodes' states", problems),
            log: or_empty(directory.node_log(), "nodes' logs", problems),
            recovery: or_empty(directory.recovery(), "later phases", problems),
        }
    }

    /// Returns the messages of all phases, or `None` if the run had no later phases or their messages are not available.
    pub fn all_messages(&self) -> Option<MessageTable> {
        if self.recovery.is_empty() {
            return None;
        }
        let table = self.complete_messages()?;
        table.clone().continued(&self.recovery.messages[..]).ok()
    }

    /// Returns the messages only if all of them were recorded. A truncated log cannot support a claim such as "the
    /// value was never sent again".
    pub fn complete_messages(&self) -> Option<&MessageTable> {
        self.messages.as_ref().filter(|table| !table.is_truncated())
    }

    /// Returns the log from the first operation on. The earlier lines only say that the nodes started.
    pub(crate) fn log_without_startup(&self) -> Log {
        let mut rows = self.messages.iter().flat_map(|table| &table.rows);
        let first_request = rows.find(|row| row.operation.is_some()).map(|row| row.id);
        // In a simulation, the startup may take no time, so the order of the messages decides.
        let lines = self.log.lines.iter().filter(|line| {
            let follows_first_request = first_request.is_some_and(|id| id < line.next_message);
            if line.at_us == 0 {
                follows_first_request
            } else {
                line.at_us > 0
            }
        });
        Log {
            lines: lines.cloned().collect(),
            is_truncated: self.log.is_truncated,
        }
    }
}

fn or_empty<T: Default>(result: Result<T>, name: &str, problems: &mut Vec<String>) -> T {
    result.unwrap_or_else(|error| {
        problems.push(format!("the {name} cannot be read: {error:#}"));
        T::default()
    })
}

#[doc(hidden)]
impl Run {
    /// Returns the trace, which is loaded on the first call.
    pub fn load_trace(&mut self) -> Rc<RunTrace> {
        if let Some(trace) = &self.trace {
            return trace.clone();
        }
        let trace = match &self.start.directory {
            Some(directory) => RunTrace::read(directory, true, &mut self.problems),
            None => RunTrace {
                messages: Some(self.message_table()),
                states: StateLog::of(&self.outcome.states),
                log: self.outcome.log.clone(),
                recovery: self.outcome.recovery_record.clone(),
            },
        };
        self.trace.insert(Rc::new(trace)).clone()
    }

    /// Loads the trace of a stored run without its messages, unless those are loaded already. Returns whether they are
    /// left out.
    pub fn skip_messages(&mut self) -> bool {
        let (None, Some(directory)) = (&self.trace, &self.start.directory) else {
            return false;
        };
        let trace = RunTrace::read(directory, false, &mut self.problems);
        self.trace = Some(Rc::new(trace));
        true
    }

    /// Returns the messages of the history, if the trace has been loaded or the run is in memory.
    pub fn messages(&self) -> Option<Cow<'_, MessageTable>> {
        match &self.trace {
            Some(trace) => trace.messages.as_ref().map(Cow::Borrowed),
            None => self
                .directory()
                .is_none()
                .then(|| Cow::Owned(self.message_table())),
        }
    }

    /// Returns the content of `messages.jsonl`, if all messages are in memory.
    pub fn message_log(&self) -> Option<Ref<'_, Vec<u8>>> {
        let MemoryLog(log) = self.start.messages.as_ref()?;
        Some(log.borrow())
    }

    /// Returns a table of the messages in memory, and of what happened to each one. If the run did not record all
    /// messages, the table contains only the messages in the journal.
    pub fn message_table(&self) -> MessageTable {
        let table = self
            .message_log()
            .and_then(|log| MessageTable::read(&log[..]).ok());
        table.unwrap_or_else(|| MessageTable::of_journal(&self.outcome.journal))
    }
}

/// Reads the messages that Eddy or Maelstrom stored in a run's directory. `history` must be the history of the same
/// run. Returns `None` if the run stored no messages.
///
/// # Errors
///
/// Returns an error if the messages cannot be read or parsed.
pub fn read_messages(directory: &Path, history: &History) -> Result<Option<MessageTable>> {
    let log = directory.join(MESSAGES_FILE);
    let maelstrom_journal = directory.join(NET_JOURNAL);
    if log.is_file() {
        read_message_log(&log).map(Some)
    } else if maelstrom_journal.is_dir() {
        maelstrom_run::read_messages(&maelstrom_journal, history).map(Some)
    } else {
        Ok(None)
    }
}

/// Reads a message log.
///
/// # Errors
///
/// Returns an error if the log cannot be read or a line is malformed.
pub fn read_message_log(log: &Path) -> Result<MessageTable> {
    File::open(log)
        .map_err(Into::into)
        .and_then(|file| MessageTable::read(BufReader::new(file)))
        .with_context(|| format!("{}", log.display()))
}
