//! The steps of the lesson, one file each. All but `versions` implement [`Step`](crate::node::Step).

pub mod change_first;
pub mod compare_and_set;
pub mod memory;
pub mod one_key;
pub mod own_key;
pub mod versions;
