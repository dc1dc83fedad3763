//! Challenges 6a to 6c: totally available transactions over registers.
//!
//! Read `simple.rs`, the one-file solution, to which the steps in `programs/` lead. The hardened solution is in
//! `hardened/`, and builds on the [`dissemination`] crate. [`Strategy`] creates a node of any of them.

mod hardened;
mod programs;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod strategy;
mod watched;

pub use hardened::{ROUND, Registers};
pub use strategy::Strategy;
