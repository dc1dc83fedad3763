//! The steps of the lesson. Each step has its own module and implements [`Step`](node::Step). The module `node` holds
//! the code that all steps share.

pub mod clocks;
pub mod counters;
pub mod local;
pub mod node;
pub mod write_sets;
pub mod writes;

// The former path of the `hardened` module, kept for backward compatibility.
#[doc(hidden)]
#[deprecated(since = "0.2.0")]
pub use crate::hardened as rounds;
