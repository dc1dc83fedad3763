//! Challenges 3a to 3e: a client sends a value to one node, and that value must reach all nodes.
//!
//! Read `simple.rs`, the one-file solution. `strategy.rs` creates a node of it, of a step in `programs/`, or of the
//! [`hardened`] solution, [`Broadcast`], which builds on the [`dissemination`] crate.

pub mod hardened;
#[doc(hidden)]
pub mod strategy;

mod programs;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod watched;

pub use hardened::{Broadcast, Reply, Request, Windows};

#[path = "../compat/mod.rs"]
mod compat;
pub use compat::Variant;
#[doc(hidden)]
#[deprecated]
pub use compat::{Strategy, batches, flood, steps, steps::node};
