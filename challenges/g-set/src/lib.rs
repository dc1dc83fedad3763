//! A grow-only set without coordination.
//!
//! The solution is built in steps, each of which fixes a failure of the previous one. The README explains them. Read
//! the code in the same order:
//!
//! 1. [`node`], which holds the set and answers clients;
//! 2. [`steps`], which decide how elements reach the other nodes: `once`, `retry`, `whole`, `rounds`.
//!
//! The last step is the solution, [`GSet`]. The crate [`dissemination`] delivers its elements.

pub mod hardened;
pub mod steps;

mod strategy;

pub use hardened::{GSet, ROUND};
pub use steps::node;
pub use steps::node::{Reply, Request};
pub use strategy::Strategy;
