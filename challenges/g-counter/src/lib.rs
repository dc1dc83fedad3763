//! Challenge 4: a grow-only counter on top of seq-kv, a key-value service whose reads may be stale.
//!
//! Read the code in this order:
//!
//! 1. `programs/` has a complete program for each step of the lesson (`README.md`).
//! 2. `simple.rs` is the one-file solution, to which those steps lead.
//! 3. [`hardened`] contains the default solution, [`GCounter`].
//!
//! [`Variant`] creates a node of any of them.

pub mod hardened;

mod programs;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;
mod strategy;

pub use hardened::protocol::{Reply, Request};
pub use hardened::share;
pub use hardened::{Ack, GCounter};
pub use strategy::Variant;

#[path = "../compat/mod.rs"]
mod compat;
#[doc(hidden)]
#[deprecated]
pub use compat::{Strategy, steps, steps::node};
