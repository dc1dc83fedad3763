//! Keeps a copy of the logs in the node's journal.
//!
//! The journal holds the values of all origins, as the same [runs](Run) that messages carry. A restarted node thus returns
//! everything that it has returned before, even if it is cut off, and a value outlives the disk of its origin.

use std::cell::Cell;

use glomers::{Context, Result};

use crate::logs::{Item, Logs, Origin, Run};

/// The version of the stored records. It must change whenever the JSON form of a [`Run`] or of a solution's values does.
const FORMAT_VERSION: u32 = 1;

/// Tracks how much of the logs a node has stored.
pub(crate) struct StoredLogs {
    /// The version of the logs up to which everything is in the journal.
    version: Cell<u64>,
}

impl StoredLogs {
    /// Reads the stored runs into `logs`.
    pub(crate) fn open<T: Item>(
        cx: &Context,
        journal_name: &'static str,
        logs: &mut Logs<T>,
    ) -> Result<Self> {
        let replay = |run| logs.merge_run(run, &mut Vec::new());
        cx.open_journal(journal_name, FORMAT_VERSION, replay)?;
        Ok(Self {
            version: Cell::new(logs.version()),
        })
    }

    /// Stores the values that are new in `logs`. A crash keeps all of them or none, so the stored logs are always a state
    /// that the node has had.
    pub(crate) fn store_new_values<T: Item>(&self, cx: &Context, logs: &Logs<T>) {
        for run in runs_since(self.version.replace(logs.version()), logs) {
            cx.store(&run);
        }
        if cx.is_snapshot_due() {
            cx.store_snapshot(runs_since(0, logs));
        }
    }
}

/// Returns all values in `logs`, each origin's in the order of their publication.
pub(crate) fn all_values<T: Item>(logs: &Logs<T>) -> impl Iterator<Item = (Origin, T)> {
    runs_since(0, logs).flat_map(|run| {
        let values = run.values.into_iter();
        values.map(move |(_, value)| (run.origin, value))
    })
}

fn runs_since<T: Item>(version: u64, logs: &Logs<T>) -> impl Iterator<Item = Run<T>> {
    logs.starts_since(version)
        .filter_map(|(origin, after)| logs.read_run(origin, after, usize::MAX))
}
