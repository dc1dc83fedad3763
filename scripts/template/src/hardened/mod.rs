//! The hardened solution to @NAME@. Replace this re-export with a node that survives the faults that `simple.rs` does not.

pub use crate::simple::MyNode;
