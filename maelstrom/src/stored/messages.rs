//! Reads the messages of a stored run, from Eddy's message log or from Maelstrom's journal.

use std::fs::File;
use std::io::BufReader;
use std::path::Path;

use anyhow::{Context, Result};
use eddy_harness::analysis::evaluation::RunTrace;
use eddy_harness::analysis::maelstrom_run;
use eddy_harness::cluster::trace::MessageTable;
use eddy_harness::run::store::{MESSAGES_FILE, NET_JOURNAL, RunDirectory, RunSummary};

use crate::history::History;

/// Reads the messages, node states and node logs that Eddy or Maelstrom stored in a run's directory. Adds a line to
/// `problems` for each part that cannot be read.
pub(crate) fn read_trace(
    directory: &Path,
    run: &RunSummary<'_>,
    problems: &mut Vec<String>,
) -> RunTrace {
    let messages = read_messages(directory, run.history);
    RunTrace::read(
        &RunDirectory::open(directory),
        messages,
        run.journal,
        problems,
    )
}

/// Reads the messages that Eddy or Maelstrom stored in a run's directory. `history` must be the history of the same
/// run. Returns `None` if the run stored no messages.
///
/// # Errors
///
/// Returns an error if the messages cannot be read or parsed.
pub(crate) fn read_messages(directory: &Path, history: &History) -> Result<Option<MessageTable>> {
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
pub(crate) fn read_message_log(log: &Path) -> Result<MessageTable> {
    File::open(log)
        .map_err(Into::into)
        .and_then(|file| MessageTable::read(BufReader::new(file)))
        .with_context(|| format!("{}", log.display()))
}
