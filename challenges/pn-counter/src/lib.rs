//! A counter that goes up and down without coordination.
//!
//! The solution is built in steps, each of which fixes a failure of the previous one. The README explains them. Read
//! the code in the same order:
//!
//! 1. [`node`], which answers clients;
//! 2. [`steps`], which decide what nodes send each other: `changes`, `retry`, `totals`, `merge`, `rounds`.
//!
//! The last step is the solution, [`PnCounter`]. The crate [`dissemination`] delivers its totals.

pub mod hardened;
pub mod steps;

mod strategy;

pub use hardened::{PnCounter, ROUND, Total};
pub use steps::node;
pub use steps::node::{Reply, Request};
pub use strategy::Strategy;
