//! Challenges 3a to 3e: a client sends a value to one node, and that value must reach all nodes.
//!
//! Read `simple.rs`, the one-file solution, to which the steps in `programs/` lead. The hardened solution is in
//! `hardened/`, and builds on the [`dissemination`] crate. [`Strategy`] creates a node of any of them.

mod hardened;
mod programs;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod strategy;
mod watched;

pub use dissemination::Windows;
pub use hardened::Broadcast;
pub use strategy::Strategy;
