//! The steps of the PN-Counter lesson. Each step has its own file, and defines how a [`StepNode`](node::StepNode)
//! replicates the counter.

// The files are named so that they sort in the order of the lesson.
#[path = "step1_changes.rs"]
pub mod changes;
pub mod node;
#[path = "step2_retry.rs"]
pub mod retry;
#[path = "step3_totals.rs"]
pub mod totals;

// These two re-exports are kept for backward compatibility.
#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::hardened as rounds;

#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::compat::merge;
