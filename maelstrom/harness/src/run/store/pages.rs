//! The inputs from which the pages and the results of a run are written.

use super::RunRecord;
use crate::cluster::net::Journal;
use crate::history::History;
use crate::run::warning::Warning;
use crate::run::workload::{Decoder, Workload};

/// The name of the file to which a run writes its messages.
pub const MESSAGES_FILE: &str = "messages.jsonl";

/// The name of the file that stores the nodes' reported [states](crate::cluster::trace::StateLog).
pub const STATES_FILE: &str = "states.jsonl";

/// The name of the file that stores the nodes' timestamped [log lines](crate::cluster::trace::LogLine).
pub const LOGS_FILE: &str = "logs.jsonl";

/// The name of the file that stores the [phases after the history](crate::cluster::trace::RecoveryRecord).
pub const RECOVERY_FILE: &str = "recovery.jsonl.gz";

/// The information that is needed to render the pages of a finished run.
pub struct RunSummary<'a> {
    /// The workload.
    pub workload: Decoder<'a>,
    /// The description of the run, in one line.
    pub description: &'a str,
    /// The command that reproduces the run.
    pub command: Option<&'a str>,
    /// The operations of the clients.
    pub history: &'a History,
    /// The run's messages, if they were kept in memory instead of being written to `MESSAGES_FILE`.
    pub journal: Option<&'a Journal>,
    /// The reason why the run aborted, if it did.
    pub failure: Option<&'a anyhow::Error>,
    /// The run's warnings, which are independent of the verdict.
    pub warnings: &'a [Warning],
}

impl<'a> RunSummary<'a> {
    /// Creates a summary from a run's stored metadata (`record`) and its history.
    pub fn of(
        workload: &'a dyn Workload,
        record: &'a RunRecord,
        history: &'a History,
    ) -> RunSummary<'a> {
        RunSummary {
            workload: Decoder::of(workload),
            description: &record.description,
            command: record.command.as_deref(),
            history,
            journal: None,
            failure: None,
            warnings: &[],
        }
    }
}
