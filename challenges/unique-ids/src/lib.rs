//! Gossip Glomers challenge 2: generate unique IDs without coordination between nodes.
//!
//! - `simple.rs` is a complete solution in one file. Read it first.
//! - `programs/` has a complete program for each other step of the lesson (`README.md`).
//! - [`hardened`] has [`UniqueIds`], the default solution.

pub mod hardened;
#[doc(hidden)]
pub mod strategy;

mod programs;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod watched;

pub use hardened::{Reply, Request, UniqueIds};

#[path = "../compat/mod.rs"]
mod compat;
pub use compat::Strategy;
#[doc(hidden)]
#[deprecated]
#[allow(deprecated, reason = "these paths are deprecated too")]
pub use compat::{steps, steps::node};
