//! Fly.io's challenges 6a to 6c: totally available transactions over registers.
//!
//! - `simple.rs` is a complete solution in one file. Read it first.
//! - Module [`steps`] contains the implementations that the lesson in `README.md` develops, in this order: `local`,
//!   `writes`, `write_sets`, `counters` and `clocks`.
//! - Module [`hardened`] contains [`Registers`], the default solution, which builds on the [`dissemination`] crate.
//!   Module `steps` reuses the store and the timestamps from `hardened`.

pub mod hardened;
pub mod steps;

mod compat;
#[allow(
    dead_code,
    reason = "its `main` is used only when the file is built as a standalone program"
)]
mod simple;
mod strategy;

pub use compat::Strategy;
pub use hardened::integer::Integer;
pub use hardened::micro_op;
pub use hardened::micro_op::MicroOp;
pub use hardened::store;
pub use hardened::{ROUND_INTERVAL, Registers, Reply, Request, WriteSet};
pub use steps::node;
pub use strategy::Variant;

/// The key that identifies a register.
pub type Key = Integer;

/// A register's key and its new value.
pub type Write = (Key, Integer);
