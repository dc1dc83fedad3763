//! A linearizable key-value store: clients cannot distinguish its replicas from a single register per key.
//!
//! - `simple.rs` is a complete solution in one file. Read it first.
//! - Module [`steps`] contains the lesson's earlier steps, in submodules `copies`, `primary` and `successor`.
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
