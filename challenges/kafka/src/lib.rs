//! Challenges 5a to 5c: logs to which clients append, and which they read by offset.
//!
//! To read one complete solution, open `simple.rs`. The README explains the code in this order:
//!
//! 1. [`node`], which replies to clients, and [`logs`], the logs in its memory;
//! 2. [`steps`], which store the logs: `memory`, `read_write`, `compare_and_set`, `leader`;
//! 3. `simple`, the one-file solution;
//! 4. `steps::copies` and [`Kafka`], the hardened solution.
//!
//! A send takes this path through the hardened solution:
//!
//! ```text
//! Kafka ── requests ──▶ broker ── batch ──▶ the leader's broker ── journal ──▶ batch ──▶ all brokers
//! ```
//!
//! Its modules, in reading order:
//!
//! 1. `leadership`: each shard's leader and in-sync replicas in lin-kv; `placement`: the initial ones;
//! 2. `journal`: the entries of a shard; `requests`: the sends that await an offset;
//! 3. `wire`: the message between brokers;
//! 4. `shard`: replication, on the leader and on the followers;
//! 5. `link` and `retry`: batching, failure detection and retries;
//! 6. `broker`: one node's shards and links together, as a state machine without I/O;
//! 7. `steps::in_sync`: the node, which connects the broker to timers, the network and lin-kv.

pub mod logs;
pub mod node;
pub mod steps;

mod broker;
mod compat;
mod journal;
mod leadership;
mod link;
mod placement;
mod requests;
mod retry;
mod settings;
mod shard;
mod simple;
mod variant;
mod wire;

pub use compat::Strategy;
pub use settings::Settings;
pub use steps::in_sync::{Kafka, Reply, Request};
pub use variant::Variant;
