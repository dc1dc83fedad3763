//! Challenge: @NAME@.
//!
//! Read `simple.rs`, the one-file solution, to which the steps in `programs/` lead. The hardened solution is in
//! `hardened/`. [`Strategy`] creates a node of any of them.

mod hardened;
mod programs;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod strategy;

pub use strategy::Strategy;
