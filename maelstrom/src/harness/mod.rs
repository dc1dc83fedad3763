//! Runs suites on a test harness. `eddy test 3c`, `eddy suite`, `eddy scorecard` and `eddy rank` share this.
//!
//! A command describes its [`Task`]s and its [`Request`]. [`Harness::choose`] decides where each task runs and with
//! which seeds, and [`Harness::run`] returns a [`SuiteResult`](crate::results::SuiteResult) for each.

mod choice;
mod job;
mod maelstrom;
mod reference;
mod schedule;
mod seeds;
mod swarm;
mod task;

pub use choice::{Harness, Request};
pub use reference::{reference_run, reference_seeds};
pub use seeds::{run_seeds, store_failures};
pub use swarm::{SWARM_TIME, Swarm};
pub use task::{Storage, Task};
