//! The steps of the lesson, one file each. Each step defines how a [`StepNode`](node::StepNode) replicates elements.

pub mod node;
pub mod once;
pub mod retry;

#[doc(hidden)]
pub use crate::hardened as rounds;

#[doc(hidden)]
pub use crate::compat::whole;
