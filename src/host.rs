//! The state that the event loop shares with the node's contexts.

use std::cell::{Cell, RefCell};

use tokio::sync::oneshot;

use crate::disk::OpenDisk;
use crate::inbox::Setup;
use crate::journal::Journal;
use crate::outbox::Outbox;
use crate::{Error, Seams};

/// A node's access to the outside world. Unlike a [`Context`](crate::Context), it exists before
/// `init`, so the runtime can already log and reply then.
pub(crate) struct Host {
    pub(crate) outbox: Outbox,
    pub(crate) journal: Journal,
    pub(crate) seams: Seams,
    /// Opens the node's disk, or is `None` once it has been called.
    pub(crate) open_disk: Cell<Option<OpenDisk>>,
    /// The node's input, which the event loop lends out while it may be creating the node.
    pub(crate) setup: RefCell<Option<Setup>>,
    /// Passes a fatal error to the event loop. The first such error takes the sender.
    fatal_error: RefCell<Option<oneshot::Sender<Error>>>,
}

impl Host {
    pub(crate) fn new(
        seams: Seams,
        open_disk: OpenDisk,
        fatal_error: oneshot::Sender<Error>,
    ) -> Self {
        Self {
            outbox: Outbox::default(),
            journal: Journal::default(),
            seams,
            open_disk: Cell::new(Some(open_disk)),
            setup: RefCell::default(),
            fatal_error: RefCell::new(Some(fatal_error)),
        }
    }

    pub(crate) fn log(&self, line: &str) {
        (self.seams.log)(line);
    }

    pub(crate) fn is_creating_node(&self) -> bool {
        self.setup.borrow().is_some()
    }

    /// Returns whether the search for the node's directory has answered `init`.
    pub(crate) fn has_answered_init(&self) -> bool {
        let setup = self.setup.borrow();
        setup
            .as_ref()
            .is_some_and(|setup| setup.unanswered_init.is_none())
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
