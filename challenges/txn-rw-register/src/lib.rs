//! Challenges 6a to 6c: totally available transactions over registers.
//!
//! To read one complete solution, open `simple.rs`. The README explains the code in this order:
//!
//! 1. `integer` and [`micro_op`], the protocol; [`store`], the registers of a node;
//! 2. [`node`], which executes transactions;
//! 3. [`steps`], which replicate the writes: `local`, `writes`, `write_sets`, `counters`, `clocks`;
//!    `timestamp`, which orders transactions in the last two;
//! 4. `simple`, the one-file solution;
//! 5. [`Registers`], the hardened solution, which builds on [`dissemination`].

pub mod micro_op;
pub mod node;
pub mod steps;
pub mod store;

mod compat;
mod integer;
mod simple;
mod timestamp;
mod variant;

pub use compat::Strategy;
pub use integer::Integer;
pub use micro_op::MicroOp;
pub use steps::rounds::{ROUND_INTERVAL, Registers, Reply, Request, WriteSet};
pub use variant::Variant;

/// The name of a register.
pub type Key = Integer;

/// A register and its new value.
pub type Write = (Key, Integer);
