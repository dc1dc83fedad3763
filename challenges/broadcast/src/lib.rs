//! Challenges 3a to 3e: a client sends a value to one node, and that value must reach all nodes.
//!
//! - `simple.rs` is a complete solution in one file. Read it first.
//! - `programs/` has a complete program for each step of the lesson (`README.md`): `flood`, `retry`, `gossip`, `star`,
//!   `tree`, `batches` and `timed`.
//! - [`hardened`] contains the default solution, [`Broadcast`]. It builds on the [`dissemination`] crate.

pub mod hardened;

mod compat;
mod programs;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod strategy;
mod watched;

pub use compat::{Strategy, steps};
#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use compat::{batches, flood};
pub use hardened::{Broadcast, Reply, Request, Windows};
pub use steps::node;
pub use strategy::Variant;
