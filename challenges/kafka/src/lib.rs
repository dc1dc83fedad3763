//! Kafka-style logs, for Fly.io's challenges 5a to 5c. Clients append messages to a log and read them back by offset.
//!
//! Read `simple.rs`, the one-file solution. `strategy.rs` creates a node of it, of a step in `programs/`, or of the
//! [`hardened`] solution, [`Kafka`].

pub mod hardened;
#[doc(hidden)]
pub mod strategy;

mod programs;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod watched;

pub use hardened::settings::Settings;
pub use hardened::{Kafka, Reply, Request};

#[path = "../compat/mod.rs"]
mod compat;
pub use compat::Variant;
#[doc(hidden)]
#[deprecated]
pub use compat::{Strategy, steps, steps::logs, steps::node};
