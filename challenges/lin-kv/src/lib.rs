//! A linearizable key-value store: clients cannot distinguish its replicas from a single register per key.
//!
//! - `simple.rs` is a complete solution in one file. Read it first.
//! - [`steps`] has the other steps of the lesson: `copies`, `primary` and `successor`.
//! - [`hardened`] has [`LinKv`], the default solution, which builds on [`raft`].

pub mod hardened;
pub mod steps;

mod compat;
#[allow(dead_code, reason = "its `main` is for a crate of its own")]
mod simple;
mod strategy;

pub use hardened::registers;
pub use hardened::registers::{Change, Refusal, Registers};
pub use hardened::{LinKv, REQUEST_TIMEOUT, Reply, Request};
pub use steps::node;
pub use strategy::Strategy;
