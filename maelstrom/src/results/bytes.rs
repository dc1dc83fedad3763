//! The metric for the size of a run's traffic, which the checkers' results do not have.

use eddy_harness::cluster::trace::MessageTable;

use super::{Metric, RunResult};

/// The note below a table in which bytes/op is missing.
pub(crate) const MISSING_BYTES_NOTE: &str =
    "bytes/op is unknown for a run with a message over 16 KiB or an incomplete message log.";

/// Returns the metric for the bytes of JSON body per operation, in the messages that msgs/op counts.
pub(crate) fn bytes_per_op() -> Metric {
    Metric::Workload("bytes/op".to_owned())
}

impl RunResult {
    /// Adds [`bytes_per_op`] to the metrics, if the run has any.
    pub(crate) fn with_bytes(mut self, messages: &MessageTable) -> RunResult {
        if let Some(metrics) = &mut self.metrics
            && let Some(bytes) = messages.server_bytes_per_op(metrics.operations)
        {
            metrics.values.insert(bytes_per_op(), bytes);
        }
        self
    }
}
