//! Challenge: @NAME@.
//!
//! Read `simple.rs`, the one-file solution. [`Strategy`] creates a node of it, of a step in `programs/`, or of the
//! solution in `hardened/`.

mod hardened;
mod programs;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod strategy;

pub use strategy::Strategy;
