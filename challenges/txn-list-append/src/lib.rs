//! Strictly serializable transactions over lists. Each transaction takes effect at a single instant between its request
//! and its reply.
//!
//! Read `simple.rs`, the one-file solution. [`Variant`] creates a node of it, of a step in `programs/`, or of the
//! [`hardened`] solution, [`RaftNode`], which builds on the [`raft`] crate.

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
