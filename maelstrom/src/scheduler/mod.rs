//! Schedules and executes test runs. Every `eddy` subcommand that runs tests uses this module.
//!
//! A subcommand creates [`Task`]s. Each task consists of a test configuration and a [`Purpose`], such as assessing a
//! program or searching for a bug. For each task, [`HarnessChoice::choose`] selects the seeds and one of three ways to
//! run the test: Eddy's simulator, Eddy's real-time runner, or Maelstrom. [`HarnessChoice::run`] then executes the runs
//! and returns a [`SuiteResult`](crate::results::SuiteResult) for each task.

mod announcer;
mod attempt;
mod board;
mod capacity;
mod challenge;
mod choice;
mod early_failure;
mod job;
mod maelstrom;
mod overload;
mod purpose;
mod reference;
mod schedule;
mod seeds;
mod series;
mod shard;
mod strategies;
mod swarm;
mod task;
mod worker;

pub use challenge::Challenge;
pub use choice::{HarnessChoice, RunPreferences};
pub use job::Job;
pub use maelstrom::with_installed_launcher;
pub use purpose::{Purpose, Storage};
pub use reference::{are_correct_in_process, reference_runs};
use seeds::SeedList;
pub use strategies::Strategies;
pub use swarm::Strategy;
pub use task::Task;
