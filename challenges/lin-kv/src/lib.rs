//! A replicated, linearizable key-value store. To clients, each key behaves like a single register.
//!
//! Read the code in this order:
//!
//! 1. `programs/` has a complete program for each step of the lesson (`README.md` and `RAFT.md`).
//! 2. `simple.rs` is the one-file solution, to which those steps lead.
//! 3. [`hardened`] contains [`LinKv`], the default solution, which builds on the [`raft`] crate.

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
