//! Challenge 4: a grow-only counter on top of seq-kv, a key-value service whose reads may be stale.
//!
//! The lesson in `README.md` develops a solution in several steps.
//!
//! - `simple.rs` is a complete solution in one file. Read it first.
//! - `programs/` has a complete program for each step: `one_key`, `compare_and_set`, `change_first`, `own_key` and
//!   `memory`.
//! - Module [`hardened`] contains [`GCounter`], the default solution.

pub mod hardened;

mod compat;
mod programs;
mod protocol;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod strategy;

pub use compat::{Strategy, steps};
pub use hardened::share;
pub use hardened::{Ack, GCounter};
pub use protocol::{Reply, Request};
pub use steps::node;
pub use strategy::Variant;
