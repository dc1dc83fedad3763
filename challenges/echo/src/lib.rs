//! Challenge 1: a node that echoes each request.
//!
//! Read `simple.rs`, the one-file solution, to which the steps in `programs/` lead. The hardened solution is in
//! `hardened/`, and parses its requests faster. [`Strategy`] creates a node of any of them.

mod hardened;
mod programs;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod strategy;

pub use hardened::Echo;
pub use programs::step1_by_hand as by_hand;
pub use strategy::Strategy;
