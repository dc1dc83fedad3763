//! The steps of the lesson, one file each. Every step implements [`Step`](node::Step).

pub mod compare_and_set;
pub mod copies;
pub mod leader;
pub mod logs;
pub mod memory;
pub mod node;
pub mod read_write;

// The `hardened` module used to be `steps::in_sync`. This alias keeps the old path working.
#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::hardened as in_sync;
