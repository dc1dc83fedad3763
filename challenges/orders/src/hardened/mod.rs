//! The final solution: an online shop whose data is sharded across Raft groups. The crate-level documentation describes
//! these modules.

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
