//! A replicated, linearizable key-value store. To clients, each key behaves like a single register.
//!
//! Read the code in this order:
//!
//! 1. `programs/` has a complete program for each step of the lesson (`README.md` and `RAFT.md`).
//! 2. `simple.rs` is the one-file solution, to which those steps lead.
//! 3. [`hardened`] contains [`LinKv`], the default solution, which builds on the [`raft`] crate.

pub mod hardened;
pub mod steps;

mod compat;
mod programs;
#[allow(dead_code, reason = "only a standalone build calls its `main`")]
mod simple;
mod strategy;
mod watched;

pub use hardened::registers;
pub use hardened::registers::{Change, Refusal, Registers};
pub use hardened::{LinKv, REQUEST_TIMEOUT, Reply, Request};
pub use strategy::Strategy;

// Kept only for backward compatibility.
#[doc(hidden)]
#[deprecated]
#[allow(deprecated, reason = "this path is deprecated too")]
pub use steps::node;
