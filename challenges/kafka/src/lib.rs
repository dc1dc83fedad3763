//! Kafka-style logs, for Fly.io's challenges 5a to 5c. Clients append messages to a log and read them back by offset.
//!
//! Read the code in this order:
//!
//! 1. `programs/` has a complete program for each step of the lesson (`README.md`).
//! 2. `simple.rs` is the one-file solution, to which those steps lead.
//! 3. [`hardened`] contains the default solution, [`Kafka`].
//!
//! [`Variant`] creates a node of any of them.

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
