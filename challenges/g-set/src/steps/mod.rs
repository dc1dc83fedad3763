//! The steps of the lesson in this crate's README, one per file. Each step is a strategy for replicating the set. A
//! [`StepNode`](node::StepNode) can run any of these strategies.

// The files are named so that they sort in the order of the lesson.
pub mod node;
#[path = "step1_once.rs"]
pub mod once;
#[path = "step2_retry.rs"]
pub mod retry;

// The lesson's last step, `rounds`, is the hardened (fully optimized) solution.
#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::hardened as rounds;

// This step sends the whole set in every message. It is kept only for backward compatibility.
#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::compat::whole;
