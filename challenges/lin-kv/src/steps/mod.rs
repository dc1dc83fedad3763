//! The node implementations that the lesson (`README.md`) presents. Each implementation is one *step* of the lesson.

// The files are named so that they sort in the order of the lesson.
#[path = "step1_copies.rs"]
pub mod copies;
pub mod node;
#[path = "step2_primary.rs"]
pub mod primary;
#[path = "step3_successor.rs"]
pub mod successor;
pub mod watched;

// These two re-exports keep old module paths working.
#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::hardened as replicated;

#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::compat::small_raft;
