//! Where the commands of a run come from.

use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Duration;

use serde_json::Value as Json;

use super::Command;

/// A source of commands.
pub trait Steering {
    /// Returns the next command that is due at `now`, counted from the beginning of the history.
    fn next(&mut self, now: Duration) -> Option<Given>;

    /// Returns when the next command is due, if that is known.
    fn next_at(&self) -> Option<Duration>;

    /// Returns whether a person gives the commands: then the run goes on if a node ends by itself, and
    /// an interrupt ends the main phase as [`Command::Stop`] does.
    fn is_interactive(&self) -> bool {
        false
    }

    /// Returns whether each message between servers must be delivered independently, so that commands can hold, drop
    /// and deliver it. Otherwise the run keeps Maelstrom's network.
    fn controls_messages(&self) -> bool {
        true
    }
}

/// A command, and who waits for its outcome.
#[derive(Debug)]
pub struct Given {
    /// The command.
    pub command: Command,
    /// Takes the outcome, if anybody waits for it.
    pub answer_to: Option<Sender<Response>>,
}

/// The outcome of a command.
#[derive(Clone, Debug, PartialEq)]
pub enum Response {
    /// The command was followed.
    Done,
    /// The command could not be followed, for this reason.
    Refused(String),
    /// The body of a node's reply, which may be an error of the protocol.
    Reply(Json),
    /// The node did not answer in time. Whether it did what was asked is unknown.
    Timeout,
}

/// Commands from other threads, each due when it arrives. The sender wakes the run's host.
pub struct Person(Receiver<Given>);

impl Person {
    /// Creates a source and the sender to it. After sending, wake the host.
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
