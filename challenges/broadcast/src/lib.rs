//! Challenges 3a to 3e: a client sends a value to one node, and that value must reach all nodes.
//!
//! Read `simple.rs`, the one-file solution. [`Variant`] creates a node of it, of a step in `programs/`, or of the
//! [`hardened`] solution, [`Broadcast`], which builds on the [`dissemination`] crate.

pub mod hardened;

mod programs;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod strategy;
mod watched;

pub use hardened::{Broadcast, Reply, Request, Windows};
pub use strategy::Variant;

#[path = "../compat/mod.rs"]
mod compat;
#[doc(hidden)]
#[deprecated]
pub use compat::{Strategy, batches, flood, steps, steps::node};
