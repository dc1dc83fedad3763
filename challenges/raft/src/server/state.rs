//! The state that a server reports for visualization. See [`Context::show`](glomers::Context::show).

use serde::Serialize;

use super::{Raft, Role};
use crate::message::{Command, Entry, Index, Term};

/// The maximum number of log entries to report. A server reports only the tail of its log, because that is the part
/// worth comparing between servers.
const MAX_DISPLAYED_ENTRIES: usize = 16;

/// A server's role, term and log tail, for visualization.
#[derive(Debug, Serialize)]
pub(crate) struct DisplayState {
    role: &'static str,
    term: Term,
    #[serde(skip_serializing_if = "Option::is_none")]
    voted_for: Option<String>,
    log: Vec<DisplayEntry>,
    /// The number of older entries that are omitted from `log`.
    before: Index,
    /// The commit index.
    committed: Index,
}

#[derive(Debug, Serialize)]
struct DisplayEntry {
    term: Term,
    entry: String,
}

impl<C: Command> Raft<C> {
    /// Returns this server's state for visualization. `label_of` returns a short label for a command.
    pub(crate) fn display_state(&self, label_of: impl Fn(&C) -> String) -> DisplayState {
        let entries = self.log().entries();
        let tail = &entries[entries.len().saturating_sub(MAX_DISPLAYED_ENTRIES)..];
        let entry_label = |entry: &Entry<C>| match (&entry.command, &entry.voters) {
            (Some(command), _) => label_of(command),
            (None, Some(voters)) => format!("voters {}", voters.join(" ")),
            (None, None) => String::new(),
        };
        let log = tail.iter().map(|entry| DisplayEntry {
            term: entry.term,
            entry: entry_label(entry),
        });
        DisplayState {
            role: self.role_name(),
            term: self.current_term(),
            voted_for: self.persistent.voted_for.clone(),
            log: log.collect(),
            before: self.log().last_index() - tail.len() as Index,
            committed: self.commit_index,
        }
    }

    pub(super) fn role_name(&self) -> &'static str {
        match self.role {
            Role::Follower => "follower",
            Role::Candidate(_) => "candidate",
            Role::Leader(_) => "leader",
        }
    }
}
