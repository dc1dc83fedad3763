//! Challenges 3a to 3e: every value sent to one node must reach all nodes.
//!
//! The solution is built in steps, each of which answers a failure of the one before. The README tells
//! why; read the code in the same order:
//!
//! 1. [`node`], which keeps the values and answers clients;
//! 2. [`steps`], which pass the values on: `flood`, `retry`, `star` (and `tree`), `batches`, `timed`;
//! 3. [`Broadcast`], the solution, whose hard part is the crate [`dissemination`].

pub mod node;
pub mod steps;

mod former;
mod strategy;
mod values;

#[doc(hidden)]
pub use former::{batches, flood};
pub use steps::rounds::{Broadcast, Reply, Request, Windows};
pub use strategy::Strategy;

glomers::compile_once!(Broadcast);
