//! The steps of the lesson, one file each. They implement [`Step`](node::Step).

pub mod change_first;
pub mod compare_and_set;
pub mod memory;
pub mod node;
pub mod one_key;
pub mod own_key;

#[doc(hidden)]
pub use crate::hardened as versions;
