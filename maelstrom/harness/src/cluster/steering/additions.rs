//! Commands that a user adds to a run that they have already seen.

use std::cell::RefCell;
use std::rc::Rc;

use super::Schedule;

/// Commands that change only what follows them.
///
/// A run's own [`Schedule`] shapes the whole run: the load phase waits for its last command, and the adversary avoids
/// the keys that its requests might use. Additions have no such influence. Until one is due, the run is the same as
/// without it.
///
/// An addition may be due in the load phase or after it, until the final reads begin. One that has an effect postpones
/// the end of the faults, the final reads and the end of the run, so that the effect can be seen. It never extends the
/// load.
#[derive(Clone, Debug, Default)]
pub struct Additions {
    pub(crate) schedule: Schedule,
    /// Shared with all clones, so that the caller can read it after the run.
    pub(crate) effects: Rc<RefCell<Vec<bool>>>,
}

impl Additions {
    /// Takes the commands of `schedule`.
    pub fn new(schedule: Schedule) -> Additions {
        Additions {
            schedule,
            effects: Rc::default(),
        }
    }

    /// Returns whether each command had an effect, in the order of their times. The list lacks the commands that the
    /// run did not reach.
    pub fn effects(&self) -> Vec<bool> {
        self.effects.borrow().clone()
    }
}
