//! Challenge 4: a grow-only counter on top of seq-kv, a key-value service whose reads may be stale.
//!
//! The lesson in `README.md` develops a solution in several steps.
//!
//! - `simple.rs` is a complete solution in one file. Read it first.
//! - Module [`steps`] contains the intermediate steps: `one_key`, `compare_and_set`, `change_first`, `own_key` and
//!   `memory`.
//! - Module [`hardened`] contains [`GCounter`], the default solution.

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
