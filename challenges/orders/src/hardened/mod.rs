//! The solution: a shop on sharded Raft groups. The crate's documentation introduces these modules.

pub mod archive;
pub(crate) mod batching;
pub(crate) mod consensus;
pub(crate) mod leaders;
pub(crate) mod node;
pub(crate) mod orders;
pub(crate) mod placement;
pub(crate) mod registration;
pub(crate) mod replicas;
pub(crate) mod ring;
pub(crate) mod sharding;
pub mod shop;
pub(crate) mod statistics;
