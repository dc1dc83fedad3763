//! Defines the sources of steering commands. A steering command controls a run that is in progress, for example by
//! killing a node.

use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Duration;

use serde_json::Value as Json;

use super::Command;

/// A source of commands.
pub trait Steering {
    /// Returns the next command if it is due. `now` is the time since the start of the run's history.
    fn next(&mut self, now: Duration) -> Option<IssuedCommand>;

    /// Returns the due time of the next command, if known.
    fn next_at(&self) -> Option<Duration>;

    /// Returns whether a user enters the commands interactively. An interactive run continues even if a node exits. In
    /// such a run, Ctrl-C acts like [`Command::Stop`], which ends the workload's main phase.
    fn is_interactive(&self) -> bool {
        false
    }

    /// Returns whether this source needs to hold back, drop or deliver individual messages between servers (nodes and
    /// services).
    ///
    /// If `true`, the network gives each message its own arrival time. If `false`, the network works like Maelstrom's:
    /// each recipient gets one message at a time, so a slow message can delay other messages.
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
    /// The command was refused. The string gives the reason.
    Refused(String),
    /// The command sent a request to a node, and this is the body of the node's reply. The reply may be an error
    /// message.
    Reply(Json),
    /// The node did not reply in time, so the outcome of the request is unknown.
    Timeout,
}

/// An interactive source of commands. Other threads send the commands, and each command is due as soon as it arrives.
pub struct InteractiveSteering(Receiver<IssuedCommand>);

impl InteractiveSteering {
    /// Creates the source, and a `Sender` for passing commands to it.
    ///
    /// The run may be blocked on the `Host`, which runs the node programs, and a new command does not unblock it. The
    /// caller must therefore wake the `Host` after sending each command.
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
