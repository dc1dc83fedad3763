//! Reports how far a run has come, in all of its phases. Nothing here affects the run.

use std::cell::RefCell;
use std::rc::Rc;

use super::storm::StormWatch;
use crate::history::History;
use crate::run::observer::{Event, Observer, Position};
use crate::run::warning::Warning;

/// A report on a run that is under way.
pub enum Progress<'a> {
    /// A phase has begun, or time has advanced.
    Reached {
        /// How far the run has come.
        position: Position,
        /// Describes the message that dominates the latest traffic, if the clients' requests do not account for it. A
        /// call parses many messages.
        repeating_message: &'a dyn Fn() -> Option<String>,
    },
    /// The recovery check may have a long wait ahead. The history is final, and these are its warnings.
    Waiting(&'a History, &'a [Warning]),
}

/// Passes the progress of a run to a callback.
pub(super) struct ProgressReporter<'a> {
    pub on_progress: &'a mut dyn FnMut(Progress<'_>),
    pub storms: Rc<RefCell<StormWatch>>,
}

impl Observer for ProgressReporter<'_> {
    fn observe(&mut self, event: Event<'_>) {
        match event {
            Event::Reached(position) => (self.on_progress)(Progress::Reached {
                position,
                repeating_message: &|| self.storms.borrow().repeating_message(position.time),
            }),
            Event::Waiting(history, warnings) => {
                (self.on_progress)(Progress::Waiting(history, warnings))
            }
            _ => {}
        }
    }
}
