//! Challenges 3a to 3e: a client sends a value to one node, and that value must reach all nodes.
//!
//! Read the code in this order:
//!
//! 1. `programs/` has a complete program for each step of the lesson (`README.md`).
//! 2. `simple.rs` is the one-file solution, to which those steps lead.
//! 3. [`hardened`] contains the default solution, [`Broadcast`]. It builds on the [`dissemination`] crate.
//!
//! [`Variant`] creates a node of any of them.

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
