//! The steps of the lesson, one file each. Most implement [`Step`](crate::node::Step).

pub mod batches;
pub mod flood;
pub(crate) mod gossip;
pub mod retry;
pub mod rounds;
pub mod star;
pub mod timed;
pub mod tree;
