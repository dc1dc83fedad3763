//! The steps of the lesson, one file each. They decide what a [`StepNode`](node::StepNode) sends its peers.

pub mod changes;
pub mod node;
pub mod retry;
pub mod totals;

#[doc(hidden)]
pub use crate::hardened as rounds;

#[doc(hidden)]
pub use crate::compat::merge;
