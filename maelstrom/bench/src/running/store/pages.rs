//! The interface to the code that renders the HTML pages of a run.
//!
//! This crate only stores runs; the `eddy` crate renders their pages. This way, a node's tests compile without the
//! rendering code.

use std::path::Path;

use super::RunRecord;
use crate::check::Results;
use crate::history::History;
use crate::net::Journal;
use crate::runner::Warning;

/// The name of the file to which a run writes its messages.
pub const MESSAGES_FILE: &str = "messages.jsonl";

/// The name of the file to which a run writes the [state reports](crate::trace::StateLog) of its nodes.
pub const STATES_FILE: &str = "states.jsonl";

/// The name of the file to which a run writes the [log lines](crate::trace::LogLine) of its nodes, with their times.
pub const LOGS_FILE: &str = "logs.jsonl";

/// The data about a finished run that is needed to render its reports.
pub struct RunSummary<'a> {
    /// The name of the workload.
    pub workload: &'a str,
    /// The description of the run, in one line.
    pub description: &'a str,
    /// The command that reproduces the run.
    pub command: Option<&'a str>,
    /// The operations of the clients.
    pub history: &'a History,
    /// The messages that were kept in memory, if the run did not write them to `MESSAGES_FILE`.
    pub journal: Option<&'a Journal>,
    /// The reason why the run aborted, if it did.
    pub failure: Option<&'a anyhow::Error>,
    /// The run's warnings, which are independent of the verdict.
    pub warnings: &'a [Warning],
}

impl<'a> RunSummary<'a> {
    /// Creates a summary from a run's record and history.
    pub fn of(record: &'a RunRecord, history: &'a History) -> RunSummary<'a> {
        RunSummary {
            workload: &record.workload,
            description: &record.description,
            command: record.command.as_deref(),
            history,
            journal: None,
            failure: None,
            warnings: &[],
        }
    }
}

/// A function that renders the HTML pages of a run into the run's directory, and adds to the results whether rendering
/// succeeded. It returns a warning for each page that could not be rendered.
pub type DrawPages = fn(&Path, &RunSummary<'_>, Option<&mut Results>) -> Vec<String>;
