//! The sources of a run's commands.

use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Duration;

use serde_json::Value as Json;

use super::Command;

/// A source of commands.
pub trait Steering {
    /// Returns the next command that is due at `now`, measured from the start of the history.
    fn next(&mut self, now: Duration) -> Option<Given>;

    /// Returns when the next command is due, if that is known.
    fn next_at(&self) -> Option<Duration>;

    /// Returns whether a person gives the commands. If so, the run continues when a node exits, and an interrupt ends
    /// the main phase as [`Command::Stop`] does.
    fn is_interactive(&self) -> bool {
        false
    }

    /// Returns whether each message between servers must be delivered independently, so that commands can hold, drop
    /// and deliver it. Otherwise the run keeps Maelstrom's network.
    fn controls_messages(&self) -> bool {
        true
    }
}

/// A command with an optional channel for its outcome.
#[derive(Debug)]
pub struct Given {
    /// The command.
    pub command: Command,
    /// The channel for the outcome, if the sender waits for it.
    pub answer_to: Option<Sender<Response>>,
}

/// The outcome of a command.
#[derive(Clone, Debug, PartialEq)]
pub enum Response {
    /// The command was executed.
    Done,
    /// The command was refused for this reason.
    Refused(String),
    /// The body of a node's reply, which may be a protocol error.
    Reply(Json),
    /// The node did not reply in time, so the outcome of the request is unknown.
    Timeout,
}

/// Interactive commands from other threads, each due as soon as it arrives.
pub struct Person(Receiver<Given>);

impl Person {
    /// Creates the source and its sender. The caller must wake the host after each send.
    pub fn new() -> (Sender<Given>, Person) {
        let (sender, receiver) = channel();
        (sender, Person(receiver))
    }
}

impl Steering for Person {
    fn next(&mut self, _: Duration) -> Option<Given> {
        self.0.try_recv().ok()
    }

    fn next_at(&self) -> Option<Duration> {
        None
    }

    fn is_interactive(&self) -> bool {
        true
    }
}
