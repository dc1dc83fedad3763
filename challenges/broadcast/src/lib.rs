//! Challenges 3a to 3e: a client sends a value to one node, and that value must reach all nodes.
//!
//! Read `simple.rs`, the simple solution, to which the steps in `programs/` lead. The hardened solution is in
//! `hardened/`, and builds on the [`dissemination`] crate. [`Strategy`] creates a node of any of them.

mod hardened;
#[allow(unreachable_pub, reason = "a step is also the starter's library")]
mod programs;
#[allow(dead_code, unreachable_pub, reason = "it is also a complete program")]
mod simple;
mod strategy;
mod watched;

pub use dissemination::Pace;
pub use strategy::Strategy;
