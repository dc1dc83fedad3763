//! Kafka-style logs, for Fly.io's challenges 5a to 5c. Clients append messages to a log and read them back by offset.
//!
//! Read `simple.rs`, the one-file solution. [`Variant`] creates a node of it, of a step in `programs/`, or of the
//! [`hardened`] solution, [`Kafka`].

pub mod hardened;

mod programs;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod strategy;
mod watched;

pub use hardened::settings::Settings;
pub use hardened::{Kafka, Reply, Request};
pub use strategy::Variant;

#[path = "../compat/mod.rs"]
mod compat;
#[doc(hidden)]
#[deprecated]
pub use compat::{Strategy, steps, steps::logs, steps::node};
