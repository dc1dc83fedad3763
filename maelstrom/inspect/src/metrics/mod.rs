//! Chooses and formats the metrics of a run, so that Eddy's tables and the book show the same ones.

mod format;
mod latency;
mod missing;

pub use format::{
    NEVER, NEVER_NOTE, format_metric_or_dash, format_metric_or_never, format_metric_value,
};
pub use latency::{Latencies, in_table_order, latency_definition};
pub use missing::{lost_value_count, never_seen_count, without_misleading_latencies};
