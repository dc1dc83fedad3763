//! The results of runs, and the assessment of a program based on them.
//!
//! Every run, on any harness, becomes a [`RunResult`] with an [`Outcome`]. [`Assessment::of`] is the only function that
//! decides whether runs solve a test. A [`SuiteResult`] holds the runs of one suite, and adds the suite's goals.

mod assessment;
mod bench;
mod load;
mod recovery;
mod reference;
mod run;
mod stored;
mod suite;
mod targets;

pub use assessment::Assessment;
pub use bench::Bench;
pub use eddy_bench::metrics::{Metric, Metrics};
pub use load::Load;
pub use reference::{Reference, ReferenceRun};
pub use run::{Ending, Outcome, RunResult, first_statement, is_valid_in_eddy};
pub use stored::{StoredRun, exported_status};
pub use suite::SuiteResult;
pub use targets::{Spread, bound, format_against_limits, number, number_or_dash};
