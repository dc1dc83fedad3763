//! The steps of the lesson.

pub mod copies;
pub mod node;
pub mod primary;
pub mod successor;
pub mod watched;

#[doc(hidden)]
pub use crate::hardened as replicated;

#[doc(hidden)]
pub use crate::compat::small_raft;
