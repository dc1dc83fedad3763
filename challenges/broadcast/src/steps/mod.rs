//! The intermediate solutions that the broadcast lesson (`README.md`) develops step by step. Each step has its own
//! file, and most steps implement [`Step`](node::Step).

pub mod batches;
pub mod flood;
pub(crate) mod gossip;
pub mod node;
pub mod retry;
pub mod star;
pub mod timed;
pub mod tree;

// The former name of the `hardened` module, kept for compatibility.
#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::hardened as rounds;
