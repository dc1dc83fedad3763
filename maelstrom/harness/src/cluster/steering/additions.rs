//! Commands that a user adds to a run that they have already seen.

use std::cell::{Ref, RefCell};
use std::rc::Rc;
use std::time::Duration;

use super::Schedule;

/// Commands that change only what follows them.
///
/// A run's own [`Schedule`] shapes the whole run: the load phase waits for its last command, and the adversary avoids
/// the keys that its requests might use. Additions have no such influence. Until one is due, the run is the same as
/// without it.
///
/// An addition may be due in the load phase or after it, until the final reads begin. One that has an effect postpones
/// the end of the faults, the final reads and the end of the run, so that the effect can be seen.
#[derive(Clone, Debug, Default)]
pub struct Additions {
    pub(crate) schedule: Schedule,
    pub(crate) load_end: Option<Duration>,
    /// Shared with all clones, so that the caller can read it after the run.
    pub(crate) report: Rc<RefCell<SteeringReport>>,
}

/// What became of a run's commands and its load.
#[derive(Debug, Default)]
pub struct SteeringReport {
    /// Whether each of the run's own commands had an effect, in the order of their schedule. The list lacks the
    /// commands that the run did not reach.
    pub command_effects: Vec<bool>,
    /// The same for the additions.
    pub added_effects: Vec<bool>,
    /// The time at which the run stopped generating operations and faults, unless it was aborted before that.
    pub load_end: Option<Duration>,
}

impl Additions {
    /// Takes the commands of `schedule`, and the [`load_end`](SteeringReport::load_end) of the run that the user has seen.
    ///
    /// A load ends before its time limit once nothing more is due, and a command can change when that is. With
    /// `load_end`, operations and faults are generated up to that time, and no longer.
    pub fn new(schedule: Schedule, load_end: Option<Duration>) -> Additions {
        Additions {
            schedule,
            load_end,
            report: Rc::default(),
        }
    }

    /// Returns the report of the run that was given these additions.
    pub fn report(&self) -> Ref<'_, SteeringReport> {
        self.report.borrow()
    }
}
