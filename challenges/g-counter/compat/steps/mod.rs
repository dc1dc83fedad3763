//! Kept only for backward compatibility. The lesson and `--strategy` use the programs in `src/programs/`.
//!
//! This library has one [`StepNode`](node::StepNode), and a [`Step`](node::Step) for each strategy.

pub mod change_first;
pub mod compare_and_set;
pub mod memory;
pub mod node;
pub mod one_key;
pub mod own_key;

// The `hardened` module is also available under its former path, `steps::versions`.
#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::hardened as versions;
