//! Challenge 4: a grow-only counter over seq-kv, a store that may answer reads from an old state.
//!
//! The solution is built in steps, each of which answers a failure of the one before. The README tells
//! why; read the code in the same order:
//!
//! 1. [`node`], which answers clients;
//! 2. [`steps`], which say where the sum is: `one_key`, `compare_and_set`, `change_first`, `own_key`, `memory`;
//! 3. [`share`], the key of a node that survives restarts, and [`GCounter`], the solution.

pub mod node;
pub mod share;
pub mod steps;

mod strategy;

pub use node::{Reply, Request};
pub use steps::versions::{Ack, GCounter};
pub use strategy::Strategy;

glomers::compile_once!(GCounter);
