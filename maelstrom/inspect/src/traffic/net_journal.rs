//! The earlier path of the reader of Maelstrom's journal, which is part of the harness.

use std::path::Path;

use anyhow::Result;
use eddy_checkers::history::History;
use eddy_harness::analysis::maelstrom_run::read_messages;
use eddy_harness::cluster::trace::MessageTable;
use eddy_harness::run::store;

/// The name of the journal's directory within a run's directory.
pub const NET_JOURNAL: &str = store::NET_JOURNAL;

/// Reads the messages of a Maelstrom run from `directory`, its [`NET_JOURNAL`]. Times are relative to the start of the
/// history, and each request is linked to its operation if that is certain.
///
/// The last argument has no effect, because the history says which partitions the run had.
///
/// # Errors
///
/// Returns an error that names the file if one cannot be read or is damaged.
pub fn read_net_journal(
    directory: &Path,
    history: &History,
    _has_partitions: bool,
) -> Result<MessageTable> {
    read_messages(directory, history)
}
