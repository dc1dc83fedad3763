//! Challenges 5a to 5c: Kafka-style logs. Clients append messages to a log and read them back by offset.
//!
//! - `simple.rs` is a complete solution in one file. Read it first.
//! - [`steps`] has the other steps of the lesson: `memory`, `read_write`, `compare_and_set`, `leader` and `copies`.
//! - [`hardened`] has [`Kafka`], the default solution.

pub mod hardened;
pub mod steps;

mod compat;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod strategy;

pub use compat::Strategy;
pub use hardened::settings::Settings;
pub use hardened::{Kafka, Reply, Request};
pub use steps::logs;
pub use steps::node;
pub use strategy::Variant;
