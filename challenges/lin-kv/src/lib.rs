//! A linearizable key-value store: clients cannot distinguish its replicas from a single register per key.
//!
//! The solution is built in steps, each of which fixes a failure of the previous one. The README explains them. Read
//! the code in the same order:
//!
//! 1. [`registers`], a store on one machine, and [`node`], which answers clients;
//! 2. [`steps`], which decide which node executes an operation, and when it may reply: `copies`, `primary`, `successor`,
//!    `majority`, `small_raft`;
//! 3. [`LinKv`], the solution, whose hard part is the crate [`raft`].

pub mod hardened;
pub mod steps;

mod strategy;

pub use hardened::registers;
pub use hardened::registers::{Change, Refusal, Registers};
pub use hardened::{LinKv, REQUEST_TIMEOUT, Reply, Request};
pub use steps::node;
pub use strategy::Strategy;
