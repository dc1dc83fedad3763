//! Challenge 2: ids that are unique without communication.
//!
//! The solution is built in steps, each of which answers a failure of the one before. The README tells
//! why; read the code in the same order:
//!
//! 1. [`node`], which answers clients;
//! 2. [`steps`], which say what an id consists of: `count`, `node_count`, `clock`, `timestamp`;
//! 3. [`UniqueIds`], the solution.

pub mod node;
pub mod steps;

mod strategy;

pub use node::{Reply, Request};
pub use steps::incarnation::UniqueIds;
pub use strategy::Strategy;

glomers::compile_once!(UniqueIds);
