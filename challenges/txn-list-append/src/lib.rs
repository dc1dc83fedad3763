//! Strictly serializable transactions over lists: each takes effect at one moment between its request and its reply.
//!
//! - `simple.rs` is a complete solution in one file. Read it first.
//! - [`steps`] has the other steps of the lesson: `keys` and `whole`.
//! - [`hardened`] has [`OnLog`], the default solution, which builds on [`raft`].

pub mod hardened;
pub mod steps;

#[allow(dead_code, reason = "its `main` is for a crate of its own")]
mod simple;
mod strategy;

pub use hardened::lists;
pub use hardened::lists::{Function, Lists, MicroOp, Transaction};
pub use hardened::{OnLog, REQUEST_TIMEOUT, Request};
pub use simple::Database as OnRoot;
pub use steps::node;
pub use steps::node::Reply;
pub use strategy::Strategy;
