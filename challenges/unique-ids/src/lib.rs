//! Challenge 2: IDs that are unique without coordination.
//!
//! The solution is built in steps, each of which fixes a failure of the previous one. The README explains them. Read
//! the code in the same order:
//!
//! 1. [`node`], which answers clients;
//! 2. [`steps`], which build the IDs: `count`, `node_count`, `clock`, `timestamp`;
//! 3. [`UniqueIds`], the solution.

pub mod hardened;
pub mod steps;

mod strategy;

pub use hardened::UniqueIds;
pub use steps::node;
pub use steps::node::{Reply, Request};
pub use strategy::Strategy;
