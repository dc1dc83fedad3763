//! A replicated counter that supports increments and decrements, and needs no coordination.
//!
//! Read `simple.rs`, the one-file solution. [`Strategy`] creates a node of it, of a step in `programs/`, or of the
//! [`hardened`] solution, [`PnCounter`], which builds on the [`dissemination`] crate.

pub mod hardened;

mod programs;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod strategy;
mod watched;

pub use hardened::{PnCounter, ROUND, Total, node};
pub use node::{Reply, Request};
pub use strategy::Strategy;

#[path = "../compat/mod.rs"]
mod compat;
#[doc(hidden)]
#[deprecated]
#[allow(deprecated, reason = "these paths are deprecated too")]
pub use compat::steps;
