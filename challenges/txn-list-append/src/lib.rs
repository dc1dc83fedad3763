//! Strictly serializable transactions over lists: each takes effect at one moment between its
//! request and its reply.
//!
//! The solution is built in steps, each of which fixes a failure of the previous one. The README explains them. Read
//! the code in the same order:
//!
//! 1. [`lists`], the database on one machine, and [`node`], which answers clients;
//! 2. [`steps`], which decide where the lists are stored and how transactions commit: `keys`, `whole`, `root`;
//! 3. [`OnLog`], the solution, whose hard part is the crate [`raft`].

pub mod hardened;
pub mod steps;

mod strategy;

pub use hardened::lists;
pub use hardened::lists::{Function, Lists, MicroOp, Transaction};
pub use hardened::{OnLog, REQUEST_TIMEOUT, Request};
pub use steps::node;
pub use steps::node::Reply;
pub use steps::root::OnRoot;
pub use strategy::Strategy;
