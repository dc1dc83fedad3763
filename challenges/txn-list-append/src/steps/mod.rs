//! The steps of the lesson, one file each.

pub mod keys;
pub mod node;
pub mod root;
pub mod whole;

#[doc(hidden)]
pub use crate::hardened as replicated;
