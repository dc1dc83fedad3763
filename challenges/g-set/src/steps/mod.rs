//! The steps of the lesson, one file each. They decide how a [`StepNode`](crate::node::StepNode) replicates elements.

pub mod once;
pub mod retry;
pub mod rounds;
pub mod whole;
