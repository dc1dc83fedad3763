//! Challenge 1: a node that echoes each request.
//!
//! Read `simple.rs`, the simple solution, to which the steps in `programs/` lead. The hardened solution is in
//! `hardened/`, and parses its requests faster and exactly. [`Strategy`] creates a node of any of them.

mod hardened;
#[allow(unreachable_pub, reason = "a step is also the starter's library")]
mod programs;
#[allow(dead_code, unreachable_pub, reason = "it is also a complete program")]
mod simple;
mod strategy;

pub use hardened::Echo;
pub use programs::step1_by_hand as by_hand;
pub use strategy::Strategy;
