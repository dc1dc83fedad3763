//! Kept only for backward compatibility. The lesson and `--strategy` use the programs in `src/programs/`.
//!
//! This library has one [`StepNode`](node::StepNode), and a [`Step`](node::Step) for each strategy.
//! Unlike the programs, `StepNode` keeps a committed offset only on the node that received it.

pub mod compare_and_set;
pub mod copies;
pub mod leader;
pub mod logs;
pub mod memory;
pub mod node;
pub mod read_write;

#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::hardened as in_sync;
