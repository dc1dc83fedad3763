//! Challenges 5a to 5c: logs to which clients append, and which they read by offset.
//!
//! The solution is built in steps, each of which answers a failure of the one before. The README tells
//! why; read the code in the same order:
//!
//! 1. [`node`], which answers clients, and [`logs`], the logs in its memory;
//! 2. [`steps`], which decide where a log is: `memory`, `read_write`, `compare_and_set`, `leader`, `copies`;
//! 3. [`Kafka`], the solution.
//!
//! The path of a send through the modules of the solution:
//!
//! ```text
//! Kafka ── requests ──▶ broker ── batch ──▶ the leader's broker ── journal ──▶ batch ──▶ all brokers
//! ```
//!
//! These modules in reading order:
//!
//! 1. `leadership`: the records in lin-kv; `placement`: the initial ones;
//! 2. `journal`: the messages of a shard; `requests`: the unanswered sends;
//! 3. `wire`: the message between brokers;
//! 4. `shard`: what its leader and its followers do with these;
//! 5. `link` and `retry`: when messages leave, and when they leave again;
//! 6. `broker`: one node's shards and links together, as a state machine without I/O;
//! 7. `steps::in_sync`: the node, which gives the broker its timers, its network and lin-kv.

pub mod logs;
pub mod node;
pub mod steps;

mod broker;
mod journal;
mod leadership;
mod link;
mod placement;
mod requests;
mod retry;
mod settings;
mod shard;
mod strategy;
mod wire;

pub use settings::Settings;
pub use steps::in_sync::{Kafka, Reply, Request};
pub use strategy::Strategy;

glomers::compile_once!(Kafka);
