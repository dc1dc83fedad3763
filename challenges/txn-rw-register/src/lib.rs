//! Challenges 6a to 6c: transactions over registers that are always available.
//!
//! The solution is built in steps, each of which answers a failure of the one before. The README tells
//! why; read the code in the same order:
//!
//! 1. `integer` and [`micro_op`], the protocol; [`store`], the registers of a node;
//! 2. [`node`], which executes transactions;
//! 3. [`steps`], which bring their writes to the other nodes: `local`, `writes`, `write_sets`, `counters`, `clocks`;
//!    `stamp`, the order that the last ones agree on;
//! 4. [`Registers`], the solution, whose hard part is the crate [`dissemination`].

pub mod micro_op;
pub mod node;
pub mod steps;
pub mod store;

mod integer;
mod stamp;
mod strategy;

pub use integer::Integer;
pub use micro_op::MicroOp;
pub use steps::rounds::{ROUND_INTERVAL, Registers, Reply, Request, WriteSet};
pub use strategy::Strategy;

/// The name of a register.
pub type Key = Integer;

/// A register and its new value.
pub type Write = (Key, Integer);

glomers::compile_once!(Registers);
