//! Challenge 4: a grow-only counter on seq-kv, a store whose reads may be stale.
//!
//! To read one complete solution, open `simple.rs`. The README explains the code in this order:
//!
//! 1. [`node`], which replies to clients;
//! 2. [`steps`], which store the sum: `one_key`, `compare_and_set`, `change_first`, `own_key`, `memory`;
//! 3. `simple`, the one-file solution;
//! 4. [`share`] and [`GCounter`], the hardened solution.

pub mod node;
pub mod share;
pub mod steps;

mod compat;
mod simple;
mod variant;

pub use compat::Strategy;
pub use node::{Reply, Request};
pub use steps::versions::{Ack, GCounter};
pub use variant::Variant;
