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

mod programs;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod strategy;

pub use hardened::lists;
pub use hardened::lists::{Function, Lists, MicroOp, Transaction};
pub use hardened::{REQUEST_TIMEOUT, RaftNode, Reply, Request};
pub use strategy::Variant;

#[path = "../compat/mod.rs"]
mod compat;
#[doc(hidden)]
#[deprecated]
#[allow(deprecated, reason = "these paths are deprecated too")]
pub use compat::{Database, Strategy, hardened::OnLog, root::OnRoot, steps, steps::node};
