//! Kafka-style logs, for Fly.io's challenges 5a to 5c. Clients append messages to a log and read them back by offset.
//!
//! The crate's README is a lesson that develops the solution in steps.
//!
//! - `simple.rs` is a complete solution in one file. Read it first.
//! - `programs/` has a complete program for each other step: `memory`, `read_write`, `compare_and_set`, `leader` and
//!   `copies`.
//! - [`hardened`] contains [`Kafka`], the final solution, which the binary runs by default.

pub mod hardened;

mod compat;
mod programs;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod strategy;
mod watched;

// `Strategy` and `steps` exist only for backward compatibility. Their replacement is `Variant`.
pub use compat::{Strategy, steps};
pub use hardened::settings::Settings;
pub use hardened::{Kafka, Reply, Request};
pub use steps::logs;
pub use steps::node;
pub use strategy::Variant;
