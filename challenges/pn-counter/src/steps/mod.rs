//! The steps of the PN-Counter lesson. Each step has its own file, and defines how a [`StepNode`](node::StepNode)
//! replicates the counter.

pub mod changes;
pub mod node;
pub mod retry;
pub mod totals;

// These two re-exports are kept for backward compatibility.
#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::hardened as rounds;

#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::compat::merge;
