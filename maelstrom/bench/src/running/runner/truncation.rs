//! Warns if the message log or the state log reached its size limit.

use super::{Run, WarningKind};
use crate::limits::{
    RECORDED_MESSAGE_BYTES, RECORDED_MESSAGES, RECORDED_STATE_BYTES, RECORDED_STATES,
};
use crate::store::{MESSAGES_FILE, STATES_FILE};

impl Run<'_> {
    /// Adds one warning if any messages or states were omitted because their file was full.
    pub(super) fn warn_if_truncated(&mut self) {
        let omitted_messages = self.net.journal().omitted_from_log();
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
