//! Strictly serializable transactions over lists. Each transaction takes effect at a single instant between its request
//! and its reply.
//!
//! Read the code in this order:
//!
//! 1. `programs/` has a complete program for each step of the lesson (`README.md`).
//! 2. `simple.rs` is the one-file solution, to which those steps lead.
//! 3. [`hardened`] contains the default solution, [`RaftNode`]. It builds on the [`raft`] crate.
//!
//! [`Variant`] creates a node of any of them.

pub mod hardened;
#[doc(hidden)]
#[deprecated(note = "use `Variant`")]
pub mod steps;

mod compat;
mod programs;
#[allow(dead_code, reason = "only a standalone build calls its `main`")]
mod simple;
mod strategy;

pub use hardened::lists;
pub use hardened::lists::{Function, Lists, MicroOp, Transaction};
pub use hardened::{REQUEST_TIMEOUT, RaftNode, Reply, Request};
pub use strategy::Variant;

// Kept only for backward compatibility.
#[doc(hidden)]
#[deprecated]
pub use compat::Database;
#[doc(hidden)]
#[deprecated]
pub use compat::Strategy;
#[doc(hidden)]
#[deprecated]
pub use compat::hardened::*;
#[doc(hidden)]
#[deprecated]
pub use compat::root::*;
#[doc(hidden)]
#[deprecated]
#[allow(deprecated, reason = "this path is deprecated too")]
pub use steps::node;
