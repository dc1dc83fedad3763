//! The source of a live run's commands. It refuses a request from the page's form if the run has used its value. The
//! run's own thread decides that, so no other operation can take the value between the check and the request.

use std::sync::mpsc::Sender;
use std::time::Duration;

use super::Reporter;
use crate::steering::{Command, InteractiveSteering, IssuedCommand, Response, Steering};

/// The channels on which the server sends commands to the run.
pub(super) struct Senders {
    /// For the HTTP API, whose users may send a value again on purpose, for example to retry an order.
    pub unchecked: Sender<IssuedCommand>,
    pub form: Sender<IssuedCommand>,
}

pub(crate) struct LiveSteering {
    unchecked: InteractiveSteering,
    form: InteractiveSteering,
    reporter: Reporter,
}

impl LiveSteering {
    pub(super) fn new(reporter: Reporter) -> (Senders, LiveSteering) {
        let (unchecked_sender, unchecked) = InteractiveSteering::new();
        let (form_sender, form) = InteractiveSteering::new();
        let senders = Senders {
            unchecked: unchecked_sender,
            form: form_sender,
        };
        let steering = LiveSteering {
            unchecked,
            form,
            reporter,
        };
        (senders, steering)
    }

    fn refusal(&self, command: &Command) -> Option<String> {
        let Command::Request { node, body } = command else {
            return None;
        };
        let used = self.reporter.used_values();
        used.require_new(&used.entry_for(node, body)?).err()
    }
}

impl Steering for LiveSteering {
    fn next(&mut self, now: Duration) -> Option<IssuedCommand> {
        while let Some(issued) = self.form.next(now) {
            let Some(reason) = self.refusal(&issued.command) else {
                return Some(issued);
            };
            if let Some(sender) = issued.answer_to {
                // The server may have stopped waiting.
                let _ = sender.send(Response::Refused(reason));
            }
        }
        self.unchecked.next(now)
    }

    fn next_at(&self) -> Option<Duration> {
        None
    }

    fn is_interactive(&self) -> bool {
        true
    }
}
