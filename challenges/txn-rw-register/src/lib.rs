//! Fly.io's challenges 6a to 6c: totally available transactions over registers.
//!
//! Read the code in this order:
//!
//! 1. `programs/` has a complete program for each step of the lesson (`README.md`).
//! 2. `simple.rs` is the one-file solution, to which those steps lead.
//! 3. [`hardened`] contains the default solution, [`Registers`]. It builds on the [`dissemination`] crate.
//!
//! [`Variant`] creates a node of any of them.

pub mod hardened;
#[doc(hidden)]
#[deprecated(note = "use `Variant`")]
pub mod steps;

mod compat;
mod programs;
#[allow(
    dead_code,
    reason = "its `main` is used only when the file is built as a standalone program"
)]
mod simple;
mod strategy;
mod watched;

pub use hardened::integer::Integer;
pub use hardened::micro_op;
pub use hardened::micro_op::MicroOp;
pub use hardened::store;
pub use hardened::{ROUND_INTERVAL, Registers, Reply, Request, WriteSet};
pub use strategy::Variant;

// Kept only for backward compatibility.
#[doc(hidden)]
#[deprecated]
pub use compat::Strategy;
#[doc(hidden)]
#[deprecated]
#[allow(deprecated, reason = "this path is deprecated too")]
pub use steps::node;

/// The key that identifies a register.
pub type Key = Integer;

/// A register's key and its new value.
pub type Write = (Key, Integer);
