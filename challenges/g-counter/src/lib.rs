//! Challenge 4: a grow-only counter on top of seq-kv, a key-value service whose reads may be stale.
//!
//! Read `simple.rs`, the one-file solution. `strategy.rs` creates a node of it, of a step in `programs/`, or of the
//! [`hardened`] solution, [`GCounter`].

pub mod hardened;
#[doc(hidden)]
pub mod strategy;

mod programs;
#[allow(dead_code, reason = "`main` is used only in a standalone build")]
mod simple;

pub use hardened::protocol::{Reply, Request};
pub use hardened::share;
pub use hardened::{Ack, GCounter};

#[path = "../compat/mod.rs"]
mod compat;
pub use compat::Variant;
#[doc(hidden)]
#[deprecated]
pub use compat::{Strategy, steps, steps::node};
