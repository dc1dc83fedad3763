//! A replicated counter that supports increments and decrements, and needs no coordination.
//!
//! Read the code in this order:
//!
//! 1. `programs/` has a complete program for each step of the lesson (`README.md`).
//! 2. `simple.rs` is the one-file solution, to which those steps lead.
//! 3. [`hardened`] contains the default solution, [`PnCounter`]. It is a [`node::StepNode`] that builds on the
//!    [`dissemination`] crate.
//!
//! [`Strategy`] creates a node of any of them.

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
