//! Warns if a run's message log or state log reached its size limit. Nodes can report their own state on stderr, and
//! the state log records these reports.

use super::{Run, WarningKind};
use crate::limits::{
    RECORDED_MESSAGE_BYTES, RECORDED_MESSAGES, RECORDED_STATE_BYTES, RECORDED_STATES,
};
use crate::store::{MESSAGES_FILE, STATES_FILE};

impl Run<'_> {
    /// Adds a warning if either log was full and had to omit entries. The warning's count is the number of omitted
    /// entries.
    pub(super) fn warn_if_truncated(&mut self) {
        let omitted_messages = self.net.journal().omitted_message_count();
        let mut limits_reached = Vec::new();
        if omitted_messages > 0 {
            limits_reached.push(format!(
                "{MESSAGES_FILE} reached its limit of {RECORDED_MESSAGES} messages or {RECORDED_MESSAGE_BYTES}"
            ));
        }
        if self.stderr.omitted_states > 0 {
            limits_reached.push(format!(
                "{STATES_FILE} reached its limit of {RECORDED_STATES} states or {RECORDED_STATE_BYTES}"
            ));
        }
        if !limits_reached.is_empty() {
            let text =
                limits_reached.join("; ") + ". The verdict and the metrics cover the whole run";
            let count = omitted_messages + self.stderr.omitted_states;
            self.warnings
                .add_many(WarningKind::TruncatedRecord, None, count, &text);
        }
    }
}
