//! A linearizable key-value store: clients cannot distinguish its copies from a single register for each key.
//!
//! The solution is built in steps, each of which answers a failure of the one before. The README tells why; read
//! the code in the same order:
//!
//! 1. [`registers`], a store on one machine, and [`node`], which answers clients;
//! 2. [`steps`], which decide who performs an operation, and when it is safe: `copies`, `primary`, `successor`,
//!    `majority`, `small_raft`;
//! 3. [`LinKv`], the solution, whose hard part is the crate [`raft`].

pub mod node;
pub mod registers;
pub mod steps;

mod strategy;

pub use registers::{Change, Refusal, Registers};
pub use steps::replicated::{LinKv, REQUEST_TIMEOUT, Reply, Request};
pub use strategy::Strategy;

glomers::compile_once!(LinKv);
