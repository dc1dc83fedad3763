//! The hardened solution: an online shop whose data is sharded across Raft groups. `SHARDING.md` explains it.
//!
//! - Module `placement` uses a consistent-hash [`Ring`](ring::Ring) to assign each product and each order to a shard.
//!   It also assigns each shard to three nodes.
//! - Module [`shop`] defines the state machine of a shard.
//! - Module `consensus` replicates that state machine, with one Raft group per shard. All groups on a node share one
//!   log file. The module also moves shards off dead nodes and onto new nodes.
//! - Module `registration` lets new nodes join the cluster.
//! - Module [`archive`] stores idle orders, so that they can be evicted from memory.
//! - Module `node` routes requests to shard leaders.
//! - Module `orders` coordinates each order across shards, using two-phase commit.
//! - Module `server` passes each message to the module that handles it.
//!
//! Three wrong strategies replace a part of this solution. Module `primary` replaces `consensus` in `bully` and `ring`,
//! and module `parts` replaces `orders` in `parts`.

pub mod archive;
pub(crate) mod batching;
pub(crate) mod consensus;
pub(crate) mod leaders;
pub(crate) mod message;
pub(crate) mod node;
pub(crate) mod options;
pub(crate) mod orders;
mod parts;
pub(crate) mod placement;
pub(crate) mod primary;
pub(crate) mod registration;
pub(crate) mod replicas;
pub(crate) mod ring;
pub(crate) mod server;
pub(crate) mod sharding;
pub mod shop;
pub(crate) mod statistics;
