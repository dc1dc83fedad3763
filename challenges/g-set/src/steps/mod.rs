//! The steps of the lesson, one per file. A step is a strategy that a [`StepNode`](node::StepNode) uses to replicate
//! the set's elements.

pub mod node;
pub mod once;
pub mod retry;

// The lesson's last step, `rounds`, is the hardened (fully optimized) solution.
#[doc(hidden)]
pub use crate::hardened as rounds;

// This step sends the whole set in every message. It is kept only for backward compatibility.
#[doc(hidden)]
pub use crate::compat::whole;
