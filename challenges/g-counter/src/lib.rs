//! Challenge 4: a grow-only counter on seq-kv, a store whose reads may be stale.
//!
//! - `simple.rs` is a complete solution in one file. Read it first.
//! - [`steps`] has the other steps of the lesson: `one_key`, `compare_and_set`, `change_first`, `own_key` and `memory`.
//! - [`hardened`] has [`GCounter`], the default solution.

pub mod hardened;
pub mod steps;

mod compat;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod strategy;

pub use compat::Strategy;
pub use hardened::share;
pub use hardened::{Ack, GCounter};
pub use steps::node;
pub use steps::node::{Reply, Request};
pub use strategy::Variant;
