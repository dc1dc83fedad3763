//! Kept only for backward compatibility. The lesson and `--strategy` use the programs in `src/programs/`.
//!
//! This library has one [`StepNode`](node::StepNode), and a [`Step`](node::Step) for each strategy.

pub mod batches;
pub mod flood;
pub mod node;
pub mod retry;
pub mod star;
pub mod timed;
pub mod tree;

#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::hardened as rounds;
