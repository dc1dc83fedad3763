//! The results of runs, and the assessment of a program based on those results.
//!
//! Every run, on Eddy or on Maelstrom, produces a [`RunResult`], whose [ending](RunResult::ending) says whether it
//! passed. Only [`Assessment::from_runs`] decides whether a program's runs solve a challenge.
//!
//! A *suite* is a named test of one program, with targets for its metrics. There are two kinds of target. A *limit* is
//! a requirement of one of Fly.io's challenges. A *goal* is set by the suite's author. An assessment considers only the
//! limits. A [`SuiteResult`], which holds the runs of one suite, also checks the goals.

mod assessment;
mod bytes;
mod handler_problems;
mod harness;
mod latency;
mod lessons;
mod load;
mod load_meter;
mod mark;
mod published;
mod rankable;
mod reference;
mod refusals;
mod run;
mod slowest_value;
mod spread;
mod status;
mod suite;
mod targets;
mod warnings;

pub(crate) use assessment::{Assessment, reported_verdict};
pub(crate) use eddy_harness::run::metrics::{Latency, Metric, Metrics, Naming, Quantile, Values};
pub(crate) use eddy_inspect::metrics::{
    Latencies, NEVER, NEVER_NOTE, format_metric_value, in_table_order, latency_definition,
    lost_value_count, never_seen_count,
};
pub(crate) use handler_problems::{format_handler_problems, is_handler_problem};
pub(crate) use harness::Harness;
pub(crate) use lessons::section_for;
pub(crate) use load::MachineLoad;
pub(crate) use load_meter::LoadMeter;
pub(crate) use mark::Mark;
pub(crate) use published::{Figure, Published};
pub(crate) use rankable::ranked_suites;
pub use reference::{Reference, ReferenceRun};
pub(crate) use refusals::Refusals;
pub(crate) use run::{Counts, Origin, RunResult, evidence_lines};
pub(crate) use slowest_value::{Destination, SlowestValue};
pub(crate) use spread::{Spread, values_of};
pub(crate) use status::SuiteStatus;
pub(crate) use suite::SuiteResult;
pub(crate) use targets::{format_against_limits, format_beside_targets, name_in_sentence};
pub(crate) use warnings::summarize_by_kind;
