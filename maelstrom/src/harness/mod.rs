//! Schedules and performs test runs on behalf of all commands.
//!
//! A command creates [`Task`]s, each of which pairs a test configuration with a [`Purpose`]. [`Harness::choose`]
//! selects the seeds and the harness for each task. The harness is Eddy in simulation, Eddy in real time, or Maelstrom.
//! [`Harness::run`] then performs the runs and returns a [`SuiteResult`](crate::results::SuiteResult) for each task.

mod challenge;
mod choice;
mod job;
mod maelstrom;
mod overload;
mod purpose;
mod reference;
mod schedule;
mod seeds;
mod strategies;
mod task;

pub use challenge::Challenge;
pub use choice::{Harness, RunPreferences};
pub use job::Job;
pub use purpose::{Purpose, Storage};
pub use reference::{reference_run, reference_seeds};
use seeds::SeedList;
pub use strategies::Strategies;
pub use task::Task;
