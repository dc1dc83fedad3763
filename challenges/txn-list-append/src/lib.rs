//! Strictly serializable transactions over lists. Each transaction takes effect at a single instant between its request
//! and its reply.
//!
//! - `simple.rs` is a complete solution in one file. Read it first.
//! - Module [`steps`] contains the first attempts at a solution, which the lesson (`README.md`) discusses.
//! - Module [`hardened`] contains [`RaftNode`], the default solution, which builds on the [`raft`] crate.

pub mod hardened;
pub mod steps;

mod compat;
#[allow(dead_code, reason = "only a standalone build calls its `main`")]
mod simple;
mod strategy;

pub use hardened::lists;
pub use hardened::lists::{Function, Lists, MicroOp, Transaction};
pub use hardened::{REQUEST_TIMEOUT, RaftNode, Request};
pub use steps::node;
pub use steps::node::Reply;
pub use strategy::Strategy;

// Kept only for backward compatibility.
#[doc(hidden)]
#[deprecated]
pub use compat::Database;
#[doc(hidden)]
#[deprecated]
pub use compat::hardened::*;
#[doc(hidden)]
#[deprecated]
pub use compat::root::*;
