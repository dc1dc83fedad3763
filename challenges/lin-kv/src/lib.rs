//! A replicated, linearizable key-value store. To clients, each key behaves like a single register.
//!
//! - `simple.rs` is a complete solution in one file. Read it first.
//! - Module [`steps`] contains the implementations that the lesson (`README.md`) presents on the way to the solution:
//!   `copies`, `primary` and `successor`.
//! - Module [`hardened`] contains [`LinKv`], the default solution, which builds on the [`raft`] crate.

pub mod hardened;
pub mod steps;

mod compat;
#[allow(dead_code, reason = "only a standalone build calls its `main`")]
mod simple;
mod strategy;

pub use hardened::registers;
pub use hardened::registers::{Change, Refusal, Registers};
pub use hardened::{LinKv, REQUEST_TIMEOUT, Reply, Request};
pub use steps::node;
pub use strategy::Strategy;
