//! The sources of the commands that control a run in progress.

use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Duration;

use serde_json::Value as Json;

use super::Command;

/// A source of commands.
pub trait Steering {
    /// Returns the next command that is due at `now`, measured from the start of the history.
    fn next(&mut self, now: Duration) -> Option<IssuedCommand>;

    /// Returns the due time of the next command, if known.
    fn next_at(&self) -> Option<Duration>;

    /// Returns whether the commands are entered interactively. If so, the run continues when a node exits, and an
    /// interrupt ends the main phase as [`Command::Stop`] does.
    fn is_interactive(&self) -> bool {
        false
    }

    /// Returns whether each message between servers must be delivered independently, so that commands can hold, drop
    /// and deliver it. Otherwise, the run uses Maelstrom's delivery order.
    fn controls_messages(&self) -> bool {
        true
    }
}

/// A command that has been issued, with an optional channel for the response.
#[derive(Debug)]
pub struct IssuedCommand {
    /// The command.
    pub command: Command,
    /// The channel for the response, or `None` if the issuer does not wait for a response.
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

/// An interactive source of commands. Other threads send the commands, and each command is due as soon as it arrives.
pub struct InteractiveSteering(Receiver<IssuedCommand>);

impl InteractiveSteering {
    /// Creates the source and its sender. After each send, the caller must wake the host that runs the nodes, so that
    /// the run notices the command.
    pub fn new() -> (Sender<IssuedCommand>, InteractiveSteering) {
        let (sender, receiver) = channel();
        (sender, InteractiveSteering(receiver))
    }
}

impl Steering for InteractiveSteering {
    fn next(&mut self, _: Duration) -> Option<IssuedCommand> {
        self.0.try_recv().ok()
    }

    fn next_at(&self) -> Option<Duration> {
        None
    }

    fn is_interactive(&self) -> bool {
        true
    }
}
