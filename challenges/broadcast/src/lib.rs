//! Challenges 3a to 3e: every value sent to one node must reach all nodes.
//!
//! To read one complete solution, open `simple.rs`. The README explains the code in this order:
//!
//! 1. [`node`], which stores the values and replies to clients;
//! 2. [`steps`], which forward the values: `flood`, `retry`, `gossip`, `star` (and `tree`), `batches`;
//! 3. `simple`, the one-file solution;
//! 4. `steps::timed` and [`Broadcast`], the hardened solution, which builds on [`dissemination`].

pub mod node;
pub mod steps;

mod compat;
mod simple;
mod values;
mod variant;

pub use compat::Strategy;
#[doc(hidden)]
pub use compat::{batches, flood};
pub use steps::rounds::{Broadcast, Reply, Request, Windows};
pub use variant::Variant;
