//! A run that has ended. Whether it stayed in memory, was streamed to a directory, or was read from one, it is a
//! [`Run`], and takes the same steps:
//!
//! 1. [`PendingRun::check`] gives the verdict. [`Run::read`] calls it for a stored history.
//! 2. [`Run::explain`] finds out how a failure came about.
//! 3. [`Run::store_results`] and [`Run::store_report`] write the files.
//!
//! The steps are separate because the later ones are slow for a large run. The command line prints the verdict between
//! them, and a search over many seeds stops after the first.

mod check;
mod explain;
mod json;
mod read;
mod store;
mod trace;

use std::path::{Path, PathBuf};
use std::rc::Rc;

pub use check::PendingRun;
pub use read::Source;
pub use store::DrawPages;
pub use trace::{BYTES_KEY, RunTrace, read_message_log, read_messages};

use crate::analysis::ending::Ending;
use crate::analysis::maelstrom_run::Disagreement;
use crate::history::History;
use crate::run::check::{AbortCause, Results};
use crate::run::phases::Outcome;
use crate::run::store::RunRecord;
use crate::run::warning::Warning;
use crate::run::workload::{Decoder, Settings};
use crate::tools::stacks::Stacks;

/// A run that has ended and has been checked.
#[derive(Clone)]
pub struct Run {
    /// What was known before the run began.
    pub(crate) start: PendingRun,
    /// What happened during the run. It is large and never changes, so clones share it.
    pub(crate) outcome: Rc<Outcome>,
    /// What the checkers concluded from the outcome, and its explanation.
    pub(crate) results: Results,
    /// The warnings of the outcome, followed by those of its replays.
    warnings: Vec<Warning>,
    /// Where the nodes waited at the end, if the run failed.
    stacks: Stacks,
    /// The messages, states and logs, once they have been [loaded](Run::load_trace).
    trace: Option<Rc<RunTrace>>,
    /// How Maelstrom's verdict differs from that in `results`, if Maelstrom performed the run.
    disagreement: Option<Disagreement>,
    /// The first page of the report, if it has been written or is about to be.
    page: Option<PathBuf>,
    /// One line for each file of the run that could not be read or written.
    #[doc(hidden)]
    pub problems: Vec<String>,
    /// Whether fault scripts (async functions that the test supplied) controlled the network.
    pub(crate) has_fault_scripts: bool,
}

impl Run {
    /// Returns a one-line description of the run.
    pub fn description(&self) -> &str {
        &self.start.description
    }

    /// Returns the name of the workload.
    pub fn workload(&self) -> &str {
        self.start.workload.name()
    }

    /// Returns the settings of the run.
    pub fn settings(&self) -> &Settings {
        &self.start.settings
    }

    /// Returns the history of client operations.
    pub fn history(&self) -> &History {
        &self.outcome.history
    }

    /// Returns the results of all checkers.
    pub fn results(&self) -> &Results {
        &self.results
    }

    /// Returns the warnings, for example about late replies. Warnings do not affect the verdict.
    pub fn warnings(&self) -> &[Warning] {
        &self.warnings
    }

    /// Returns the error that aborted the run, if any.
    pub fn failure(&self) -> Option<&anyhow::Error> {
        self.outcome.failure.as_ref()
    }
}

#[doc(hidden)]
impl Run {
    /// Returns how the run ended.
    pub fn ending(&self) -> Ending {
        Ending::of(&self.results, &self.warnings)
    }

    /// Returns why the run aborted, if it did. A run that the user has interrupted did not abort.
    pub fn abort_cause(&self) -> Option<AbortCause> {
        self.results.abort_cause()
    }

    /// Returns whether the user ended the run early.
    pub fn is_interrupted(&self) -> bool {
        self.results.is_interrupted() && self.abort_cause().is_none()
    }

    /// Returns the decoder of the run's operations.
    pub fn decoder(&self) -> Decoder<'_> {
        Decoder::of(&*self.start.workload)
    }

    /// Returns the parameters that are stored with the run, if it has any.
    pub fn record(&self) -> Option<&RunRecord> {
        self.start.record.as_ref()
    }

    /// Returns the command that replays the run.
    pub fn command(&self) -> Option<&str> {
        self.record()?.command.as_deref()
    }

    /// Returns the directory that holds the run's files, if it is stored.
    pub fn directory(&self) -> Option<&Path> {
        self.start.directory.as_deref()
    }

    /// Returns the first page of the report, if it has been written or is about to be.
    pub fn page(&self) -> Option<&Path> {
        self.page.as_deref()
    }

    /// Returns where the nodes waited at the end of a failed run.
    pub fn stacks(&self) -> &Stacks {
        &self.stacks
    }

    /// Returns how Maelstrom's verdict differs from Eddy's, if it does.
    pub fn disagreement(&self) -> Option<&Disagreement> {
        self.disagreement.as_ref()
    }

    /// Returns the results, for additions that do not change the verdict.
    pub fn results_mut(&mut self) -> &mut Results {
        &mut self.results
    }

    /// Replaces the description that the summary and the report show.
    pub fn set_description(&mut self, description: String) {
        self.start.description = description;
    }

    /// Replaces the stacks with better ones, or with none.
    pub fn set_stacks(&mut self, stacks: Stacks) {
        self.stacks = stacks;
    }

    /// Adds a note that a replay has given rise to. It must not change the run's ending.
    pub fn add_warning(&mut self, warning: Warning) {
        self.warnings.push(warning);
    }
}
