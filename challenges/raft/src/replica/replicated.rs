//! The replicated state. A snapshot is a serialized copy of this state.

use std::io;

use serde::{Deserialize, Serialize};

use super::{LogCommand, StateMachine};
use crate::message::Index;
use crate::session::Sessions;

/// A state machine and its client sessions. The sessions record which commands have been executed, so that duplicates
/// can be skipped. The state machine and the sessions both depend only on the applied log entries.
#[derive(Serialize, Deserialize)]
#[serde(bound = "")]
pub(super) struct ReplicatedState<M: StateMachine> {
    sessions: Sessions<M::Output>,
    machine: M,
    /// Index of the last applied entry.
    #[serde(skip)]
    applied_index: Index,
}

impl<M: StateMachine> Default for ReplicatedState<M> {
    fn default() -> Self {
        Self {
            sessions: Sessions::default(),
            machine: M::default(),
            applied_index: 0,
        }
    }
}

impl<M: StateMachine> ReplicatedState<M> {
    pub(super) fn machine(&self) -> &M {
        &self.machine
    }

    pub(super) fn applied_index(&self) -> Index {
        self.applied_index
    }

    pub(super) fn sessions(&self) -> &Sessions<M::Output> {
        &self.sessions
    }

    /// Applies the next log entry, and returns the output of its command. Returns `None` if the entry has no command or
    /// if the command is skipped.
    ///
    /// A command is skipped if it is a duplicate. It is also skipped if an earlier entry shows that the submitting node
    /// has stopped waiting for the output.
    pub(super) fn apply(
        &mut self,
        index: Index,
        command: Option<&LogCommand<M>>,
    ) -> Option<&M::Output> {
        self.applied_index = index;
        let machine = &mut self.machine;
        self.sessions
            .execute(command?, |command| machine.apply(command))
    }

    /// Serializes the state for a snapshot.
    pub(super) fn snapshot(&self) -> io::Result<String> {
        Ok(serde_json::to_string(self)?)
    }

    /// Restores the state from a snapshot of all entries up to `index`.
    pub(super) fn from_snapshot(index: Index, data: &str) -> io::Result<Self> {
        let state: Self = serde_json::from_str(data)?;
        Ok(Self {
            applied_index: index,
            ..state
        })
    }
}
