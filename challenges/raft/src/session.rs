//! Client sessions, which ensure that every command is executed at most once (Raft paper, §8; Ongaro's dissertation,
//! §6.3).
//!
//! A node forwards its clients' commands to the leader, and forwards them again when the leader changes or does not
//! respond. A command may therefore enter the log twice. The node gives each command a globally unique ID, called a
//! *stamp*, which reveals such duplicates.
//!
//! The replicated state records the stamps and outputs of executed commands. A node that installs a snapshot never
//! applies the log entries that the snapshot replaces. It can still answer its clients, because the snapshot contains
//! the outputs.
//!
//! The state of a session is bounded. Each stamp includes `oldest`, the lowest sequence number for which the node still
//! awaits an output. The node no longer waits for the commands with lower numbers, so their outputs are removed. Such
//! commands are called *abandoned*. If an abandoned command is committed later, it is skipped, whether or not it is a
//! duplicate.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::io;
use std::rc::Rc;

use serde::{Deserialize, Serialize};

use crate::message::Command;

/// A command with its stamp. The fields `node`, `boot` and `sequence` together identify the command.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Stamped<C> {
    /// The name of the node whose client sent the command. A [`Replica`](crate::Replica) appends a random number
    /// that differs on every start, so that stamps stay unique after a disk is replaced or restored from a backup.
    pub(crate) node: Rc<str>,
    /// The node's *boot count*: how many times the node had started when it accepted the command.
    pub(crate) boot: u64,
    /// The command's sequence number. The numbers start again at 1 whenever the node restarts.
    pub(crate) sequence: u64,
    /// The sequence number of the node's oldest pending command.
    oldest: u64,
    /// The command for the state machine.
    pub(crate) command: C,
    #[serde(skip)]
    size_bytes: OnceCell<usize>,
}

impl<C> Stamped<C> {
    /// Attaches a stamp to a command.
    pub(crate) fn new(node: &str, boot: u64, sequence: u64, oldest: u64, command: C) -> Self {
        Self {
            node: node.into(),
            boot,
            sequence,
            oldest,
            command,
            size_bytes: OnceCell::new(),
        }
    }
}

impl<C: Serialize> Command for Rc<Stamped<C>> {
    fn size_bytes(&self) -> usize {
        *self.size_bytes.get_or_init(|| {
            let mut counter = ByteCounter(0);
            // Ignore errors. If a command cannot be serialized, it is never sent, so its size does not matter.
            let _ = serde_json::to_writer(&mut counter, &**self);
            counter.0
        })
    }
}

/// A writer that counts bytes.
struct ByteCounter(usize);

impl io::Write for ByteCounter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0 += bytes.len();
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The executed commands and their outputs, by node. This table is part of the replicated state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Sessions<O>(BTreeMap<Rc<str>, Session<O>>);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Session<O> {
    /// The node's highest boot count in any stamp so far.
    boot: u64,
    /// The highest `Stamped::oldest` among the stamps with that boot count.
    oldest: u64,
    /// The outputs of executed commands, by sequence number. Outputs with numbers below `oldest` are removed.
    executed: BTreeMap<u64, O>,
}

impl<O> Default for Sessions<O> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<O> Sessions<O> {
    /// Executes a command and returns its output. Skips the command and returns `None` if the command is a duplicate or
    /// has been abandoned by its node.
    pub(crate) fn execute<C>(
        &mut self,
        stamped: &Stamped<C>,
        apply: impl FnOnce(&C) -> O,
    ) -> Option<&O> {
        let new_session = || Session {
            boot: stamped.boot,
            oldest: 0,
            executed: BTreeMap::new(),
        };
        let session = self
            .0
            .entry(Rc::clone(&stamped.node))
            .or_insert_with(new_session);
        if stamped.boot > session.boot {
            *session = new_session();
        }
        // Skip the command if its node has since restarted or stopped waiting for the output.
        if stamped.boot < session.boot || stamped.sequence < session.oldest {
            return None;
        }
        if stamped.oldest > session.oldest {
            session.oldest = stamped.oldest;
            session.executed = session.executed.split_off(&stamped.oldest);
        }
        match session.executed.entry(stamped.sequence) {
            Entry::Occupied(_) => None,
            Entry::Vacant(slot) => Some(slot.insert(apply(&stamped.command))),
        }
    }

    /// Returns the output of a command. Returns `None` if the command has not been executed, or if its output has been
    /// removed.
    pub(crate) fn outcome(&self, node: &str, boot: u64, sequence: u64) -> Option<&O> {
        let session = self.0.get(node).filter(|session| session.boot == boot)?;
        session.executed.get(&sequence)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stamped(boot: u64, sequence: u64, oldest: u64) -> Stamped<u64> {
        Stamped::new("n1", boot, sequence, oldest, 10 * sequence)
    }

    /// Executes one command for each `(boot, sequence, oldest)` in `stamps`. A command's output is ten times its
    /// sequence number. Returns one flag per command, which is true if the command was executed.
    fn execute(sessions: &mut Sessions<u64>, stamps: &[(u64, u64, u64)]) -> Vec<bool> {
        let is_executed = |&(boot, sequence, oldest): &(u64, u64, u64)| {
            let output = sessions.execute(&stamped(boot, sequence, oldest), |command| *command);
            output.is_some_and(|output| *output == 10 * sequence)
        };
        stamps.iter().map(is_executed).collect()
    }

    #[test]
    fn duplicated_command_is_executed_once() {
        let mut sessions = Sessions::default();
        let stamps = [(1, 2, 1), (1, 1, 1), (1, 2, 1), (1, 1, 1)];
        assert_eq!(execute(&mut sessions, &stamps), [true, true, false, false]);
        assert_eq!(sessions.outcome("n1", 1, 2), Some(&20));
        assert_eq!(sessions.outcome("n1", 1, 3), None);
        assert_eq!(sessions.outcome("n1", 2, 2), None, "boot 2 has no outputs");
    }

    #[test]
    fn abandoned_command_is_never_executed() {
        let mut sessions = Sessions::default();
        let abandoned = [(1, 5, 5), (1, 4, 3)];
        assert_eq!(execute(&mut sessions, &abandoned), [true, false]);
        let from_earlier_boot = [(2, 1, 1), (1, 6, 5)];
        assert_eq!(execute(&mut sessions, &from_earlier_boot), [true, false]);
    }

    #[test]
    fn outputs_are_kept_only_for_pending_commands() {
        let mut sessions = Sessions::default();
        let stamps =
            (1..=1000).map(|sequence: u64| (1, sequence, sequence.saturating_sub(2).max(1)));
        execute(&mut sessions, &Vec::from_iter(stamps));
        assert_eq!(sessions.0["n1"].executed.len(), 3);
    }
}
