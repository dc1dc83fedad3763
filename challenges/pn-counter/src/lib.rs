//! A replicated counter that supports increments and decrements, and needs no coordination.
//!
//! Read `simple.rs`, the one-file solution, to which the steps in `programs/` lead. The hardened solution is in
//! `hardened/`, and builds on the [`dissemination`] crate. [`Strategy`] creates a node of any of them.

mod hardened;
mod programs;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod strategy;
mod watched;

pub use hardened::{PnCounter, ROUND};
pub use strategy::Strategy;
