//! The results of runs, and the assessment of a program based on those results.
//!
//! Every run, on Eddy or on Maelstrom, produces a [`RunResult`], whose [ending](RunResult::ending) says whether it
//! passed. Only [`Assessment::from_runs`] decides whether a program's runs solve a challenge.
//!
//! A *suite* is a named test of one program, with targets for its metrics. There are two kinds of target. A *limit* is
//! a requirement of one of Fly.io's challenges. A *goal* is set by the suite's author. An assessment considers only the
//! limits. A [`SuiteResult`], which holds the runs of one suite, also checks the goals.

mod assessment;
mod bench;
mod bytes;
mod curve;
mod evidence;
mod handler_problems;
mod latency;
mod lessons;
mod load;
mod load_meter;
mod missing;
mod recovery;
mod reference;
mod refusals;
mod run;
mod slowest_value;
mod status;
mod suite;
mod targets;
mod warnings;

pub use assessment::Assessment;
pub use bench::Bench;
pub use bytes::{MISSING_BYTES_NOTE, bytes_per_op, measure_bytes_per_op};
pub use curve::ScaledReference;
pub use eddy_harness::run::metrics::{Metric, Metrics};
pub use evidence::evidence_lines;
pub use handler_problems::{format_handler_problems, is_handler_problem};
pub use latency::{Latencies, Latency, NEVER, NEVER_NOTE};
pub use lessons::section_for;
pub use load::MachineLoad;
pub use load_meter::LoadMeter;
pub use missing::{lost_value_count, never_seen_count};
pub use reference::{Reference, ReferenceRun};
pub use refusals::Refusals;
pub use run::{
    RunResult, count_mismatches, first_statement, is_fatal_to_all_runs, is_valid_in_eddy,
};
pub use slowest_value::SlowestValue;
pub use status::SuiteStatus;
pub use suite::{SuiteResult, low_rate};
pub use targets::{
    Spread, format_against_limits, format_bound, format_metric_or_dash, format_metric_value,
};
pub use warnings::summarize_by_kind;
