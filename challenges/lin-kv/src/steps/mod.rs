//! The steps of the lesson, in its order.

pub mod copies;
pub mod node;
pub mod primary;
pub mod successor;

pub mod small_raft;

#[doc(hidden)]
pub use crate::hardened as replicated;
