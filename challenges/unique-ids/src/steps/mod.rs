//! The crate's README is a lesson, and this module contains the lesson's early steps. Each step is a way to generate
//! IDs, and [`StepNode`](node::StepNode) turns a step into a node.

// The files are named so that they sort in the order of the lesson.
#[path = "step3_clock.rs"]
pub mod clock;
#[path = "step1_count.rs"]
pub mod count;
pub mod node;
#[path = "step4_timestamp.rs"]
pub mod timestamp;

// The two re-exports below keep old import paths working.
#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::hardened as incarnation;

#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::compat::node_count;
