//! Performs the runs of every command that tests a program.
//!
//! A command describes its [`Task`]s, each a configuration with a [`Purpose`]. [`Harness::choose`] decides where each
//! task runs and with which seeds. [`Harness::run`] is the only loop over runs, and returns a
//! [`SuiteResult`](crate::results::SuiteResult) for each task.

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
pub use choice::{Harness, Request};
pub use purpose::{Purpose, Storage};
pub use reference::{reference_run, reference_seeds};
pub use seeds::SeedList;
pub use strategies::Strategies;
pub use task::Task;
