//! The state that survives a crash: term, vote, log and snapshot (Figure 2 of the Raft paper, "persistent state on all
//! servers").
//!
//! Every change to this state is a [`Record`], and the disk stores these records. After a restart, a server replays the
//! records to recover its state.

use serde::{Deserialize, Serialize};

use crate::log::Log;
use crate::message::{Entry, Index, Snapshot, Term, Voters};

/// A change to the persistent state. `C` is the type of the commands in the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Record<C> {
    /// The server enters a new term, or casts its vote in the current term.
    Term {
        /// The latest term the server has seen.
        current_term: Term,
        /// The candidate that the server voted for in that term, if any.
        voted_for: Option<String>,
    },
    /// The server writes an entry to the log at that entry's index, and deletes all later entries.
    Entry(Entry<C>),
    /// A snapshot replaces all entries up to and including its `last_included_index`.
    Snapshot(Snapshot),
}

/// The persistent state of a server.
#[derive(Clone, Debug)]
pub struct Persistent<C> {
    /// The latest term the server has seen.
    pub current_term: Term,
    /// The candidate that the server voted for in the current term, if any.
    pub voted_for: Option<String>,
    /// The log, without the entries that the snapshot replaces.
    pub log: Log<C>,
    /// The snapshot that replaces the first entries of the log, if any.
    pub snapshot: Option<Snapshot>,
}

impl<C> Default for Persistent<C> {
    fn default() -> Self {
        Self {
            current_term: 0,
            voted_for: None,
            log: Log::default(),
            snapshot: None,
        }
    }
}

impl<C: Clone> Persistent<C> {
    /// Applies a record to the state. Ignores a log entry that the snapshot already covers.
    pub fn replay(&mut self, record: Record<C>) {
        match record {
            Record::Term {
                current_term,
                voted_for,
            } => {
                self.current_term = current_term;
                self.voted_for = voted_for;
            }
            Record::Entry(entry) if entry.index <= self.log.last_included_index() => {}
            Record::Entry(entry) => self.log.store(entry),
            Record::Snapshot(snapshot) => {
                self.log
                    .compact(snapshot.last_included_index, snapshot.last_included_term);
                self.snapshot = Some(snapshot);
            }
        }
    }

    /// Returns the configuration (set of voters) that is in effect at `index`. Also returns the index of the entry or
    /// snapshot that contains this configuration. Returns `None` if the cluster's initial configuration is still in
    /// effect.
    ///
    /// If there is a snapshot, `index` must be at least its `last_included_index`.
    pub(crate) fn configuration_at(&self, index: Index) -> Option<(Index, Voters)> {
        let log_configuration = self.log.configuration_at(index).cloned();
        log_configuration.or_else(|| {
            let snapshot = self.snapshot.as_ref()?;
            Some((snapshot.last_included_index, snapshot.voters.clone()?))
        })
    }

    /// Returns a minimal list of records from which this state can be rebuilt.
    pub fn records(&self) -> Vec<Record<C>> {
        let term = Record::Term {
            current_term: self.current_term,
            voted_for: self.voted_for.clone(),
        };
        let entries = self.log.entries().iter().cloned().map(Record::Entry);
        let snapshot = self.snapshot.iter().cloned().map(Record::Snapshot);
        [term].into_iter().chain(snapshot).chain(entries).collect()
    }
}
