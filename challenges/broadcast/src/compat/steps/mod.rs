//! The lesson's steps as a library: one [`StepNode`](node::StepNode), and a [`Step`](node::Step) for each idea.
//!
//! The lesson and `--strategy` use the complete programs in `src/programs/` instead.

pub mod batches;
pub mod flood;
pub mod node;
pub mod retry;
pub mod star;
pub mod timed;
pub mod tree;

// The former name of the `hardened` module, kept for compatibility.
#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::hardened as rounds;
