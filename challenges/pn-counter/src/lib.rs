//! A counter that goes up and down without coordination.
//!
//! The solution is built in steps, each of which answers a failure of the one before. The README tells
//! why; read the code in the same order:
//!
//! 1. [`node`], which answers clients;
//! 2. [`steps`], which say what nodes tell each other: `changes`, `retry`, `totals`, `merge`, `rounds`.
//!
//! The last step is the solution, [`PnCounter`]. The crate [`dissemination`] delivers its totals.

pub mod node;
pub mod steps;

mod strategy;

pub use node::{Reply, Request};
pub use steps::rounds::{PnCounter, ROUND, Total};
pub use strategy::Strategy;

glomers::compile_once!(PnCounter);
