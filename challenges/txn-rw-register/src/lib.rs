//! Fly.io's challenges 6a to 6c: totally available transactions over registers.
//!
//! Read `simple.rs`, the one-file solution. [`Variant`] creates a node of it, of a step in `programs/`, or of the
//! [`hardened`] solution, [`Registers`], which builds on the [`dissemination`] crate.

pub mod hardened;

mod programs;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod strategy;
mod watched;

pub use hardened::integer::Integer;
pub use hardened::micro_op;
pub use hardened::micro_op::MicroOp;
pub use hardened::store;
pub use hardened::{ROUND_INTERVAL, Registers, Reply, Request, WriteSet};
pub use strategy::Variant;

/// The key that identifies a register.
pub type Key = Integer;

/// A register's key and its new value.
pub type Write = (Key, Integer);

#[path = "../compat/mod.rs"]
mod compat;
#[doc(hidden)]
#[deprecated]
#[allow(deprecated, reason = "these paths are deprecated too")]
pub use compat::{Strategy, steps, steps::node};
