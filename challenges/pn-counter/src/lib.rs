//! A replicated counter that supports increments and decrements, and needs no coordination.
//!
//! The crate's README is a lesson that develops the solution in steps.
//!
//! - `simple.rs` is a complete solution in one file. Read it first.
//! - [`steps`] contains the lesson's other steps: `changes`, `retry` and `totals`.
//! - [`hardened`] contains [`PnCounter`], the final solution, which the binary runs by default. It broadcasts updates
//!   with the [`dissemination`] crate.

pub mod hardened;
pub mod steps;

mod compat;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod strategy;

pub use hardened::{PnCounter, ROUND, Total};
pub use steps::node;
pub use steps::node::{Reply, Request};
pub use strategy::Strategy;
