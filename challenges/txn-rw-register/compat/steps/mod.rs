//! Kept only for backward compatibility. The lesson and `--strategy` use the programs in `src/programs/`.
//!
//! This library has one [`StepNode`](node::StepNode), and a [`Step`](node::Step) for each strategy.

pub mod clocks;
pub mod counters;
pub mod local;
pub mod node;
pub mod write_sets;
pub mod writes;

#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::hardened as rounds;
