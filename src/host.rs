//! The state that the event loop shares with the node's contexts.

use std::cell::RefCell;

use tokio::sync::oneshot;

use crate::outbox::Outbox;
use crate::{Error, Seams};

/// A node's access to the outside world. Unlike a [`Context`](crate::Context), it exists before
/// `init`, so the runtime can already log and reply then.
pub(crate) struct Host {
    pub(crate) outbox: Outbox,
    pub(crate) seams: Seams,
    /// Passes a fatal error to the event loop. The first such error takes the sender.
    fatal_error: RefCell<Option<oneshot::Sender<Error>>>,
}

impl Host {
    pub(crate) fn new(seams: Seams, fatal_error: oneshot::Sender<Error>) -> Self {
        Self {
            outbox: Outbox::default(),
            seams,
            fatal_error: RefCell::new(Some(fatal_error)),
        }
    }

    pub(crate) fn log(&self, line: &str) {
        (self.seams.log)(line);
    }

    /// Stops the event loop, which still writes the messages that were sent before this call.
    pub(crate) fn fail(&self, error: Error) {
        self.outbox.close();
        if let Some(sender) = self.fatal_error.take() {
            // The event loop may have stopped already.
            let _ = sender.send(error);
        }
    }

    /// Returns whether the node has failed. None of its code may run then, although the event loop
    /// may not have stopped yet.
    pub(crate) fn has_failed(&self) -> bool {
        self.fatal_error.borrow().is_none()
    }
}
