//! Gossip Glomers challenge 2: generate unique IDs without coordination between nodes.
//!
//! - `simple.rs` is a complete solution in one file. Read it first.
//! - [`steps`] has the early attempts from the lesson in `README.md`: `count`, `clock` and `timestamp`.
//! - [`hardened`] has [`UniqueIds`], the default solution.

pub mod hardened;
pub mod steps;

mod compat;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod strategy;

pub use hardened::UniqueIds;
pub use steps::node;
pub use steps::node::{Reply, Request};
pub use strategy::Strategy;
