//! The steps of the lesson, one file each. They run in a [`StepNode`](node::StepNode).

pub mod clock;
pub mod count;
pub mod node;
pub mod timestamp;

#[doc(hidden)]
pub use crate::hardened as incarnation;

#[doc(hidden)]
pub use crate::compat::node_count;
