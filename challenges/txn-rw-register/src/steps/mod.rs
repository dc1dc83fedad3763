//! The steps of the lesson, one file each. They implement [`Step`](node::Step).

pub mod clocks;
pub mod counters;
pub mod local;
pub mod node;
pub mod write_sets;
pub mod writes;

#[doc(hidden)]
pub use crate::hardened as rounds;
