//! A replicated, linearizable key-value store. To clients, each key behaves like a single register.
//!
//! Read `simple.rs`, the one-file solution. [`Strategy`] creates a node of it, of a step in `programs/`, or of the
//! [`hardened`] solution, [`LinKv`], which builds on the [`raft`] crate.

pub mod hardened;

mod programs;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod strategy;
mod watched;

pub use hardened::registers;
pub use hardened::registers::{Change, Refusal, Registers};
pub use hardened::{LinKv, REQUEST_TIMEOUT, Reply, Request};
pub use strategy::Strategy;
#[doc(hidden)]
pub use watched::Watched;

#[path = "../compat/mod.rs"]
mod compat;
#[doc(hidden)]
#[deprecated]
#[allow(deprecated, reason = "these paths are deprecated too")]
pub use compat::{steps, steps::node};
