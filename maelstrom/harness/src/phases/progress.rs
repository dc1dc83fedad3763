//! Reports how far a run has come, in all of its phases. Nothing here affects the run.

use std::cell::RefCell;
use std::rc::Rc;

use super::storm::StormWatch;
use crate::observer::{Event, Observer, Position};

/// A report on a run that is under way.
pub struct Progress<'a> {
    /// How far the run has come.
    pub position: Position,
    storms: &'a StormWatch,
}

impl Progress<'_> {
    /// Describes the message that dominates the latest traffic, if the clients' requests do not account for it. This
    /// takes about a millisecond.
    pub fn repeating_message(&self) -> Option<String> {
        self.storms.repeating_message(self.position.time)
    }
}

/// Passes each position of a run to a callback.
pub(super) struct ProgressReporter<'a> {
    pub on_progress: &'a mut dyn FnMut(Progress<'_>),
    pub storms: Rc<RefCell<StormWatch>>,
}

impl Observer for ProgressReporter<'_> {
    fn observe(&mut self, event: Event<'_>) {
        if let Event::Reached(position) = event {
            let storms = &self.storms.borrow();
            (self.on_progress)(Progress { position, storms });
        }
    }
}
