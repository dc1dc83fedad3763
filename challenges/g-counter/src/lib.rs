//! Challenge 4: a grow-only counter on top of seq-kv, a key-value service whose reads may be stale.
//!
//! Read `simple.rs`, the one-file solution. [`Variant`] creates a node of it, of a step in `programs/`, or of the
//! [`hardened`] solution, [`GCounter`].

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
