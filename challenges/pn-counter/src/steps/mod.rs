//! The steps of the lesson, one file each. They decide what a [`StepNode`](crate::node::StepNode) sends its peers.

pub mod changes;
pub mod merge;
pub mod retry;
pub mod rounds;
pub mod totals;
