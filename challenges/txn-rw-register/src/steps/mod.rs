//! The steps of the lesson, one file each. All but `rounds` implement [`Step`](crate::node::Step).

pub mod clocks;
pub mod counters;
pub mod local;
pub mod rounds;
pub mod write_sets;
pub mod writes;
