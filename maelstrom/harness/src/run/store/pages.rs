//! The names of the files from which a run is explained, and the parts of the run that every explanation needs.

use crate::history::History;
use crate::run::warning::Warning;
use crate::run::workload::Decoder;

/// The name of the file to which a run writes its messages.
pub const MESSAGES_FILE: &str = "messages.jsonl";

/// The name of the file that stores the nodes' reported [states](crate::cluster::trace::StateLog).
pub const STATES_FILE: &str = "states.jsonl";

/// The name of the file that stores the nodes' timestamped [log lines](crate::cluster::trace::LogLine).
pub const LOGS_FILE: &str = "logs.jsonl";

/// The name of the file that stores the [phases after the history](crate::cluster::trace::RecoveryRecord).
pub const RECOVERY_FILE: &str = "recovery.jsonl.gz";

/// The parts of a run that every explanation reads.
pub(crate) struct RunSummary<'a> {
    pub workload: Decoder<'a>,
    pub history: &'a History,
    pub warnings: &'a [Warning],
}
