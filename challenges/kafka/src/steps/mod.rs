//! The steps of the lesson, one file each. All but `in_sync` implement [`Step`](crate::node::Step).

pub mod compare_and_set;
pub mod copies;
pub mod in_sync;
pub mod leader;
pub mod memory;
pub mod read_write;
