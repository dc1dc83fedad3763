//! The hardened solution, which the binary runs by default. It acknowledges a message only when several replicas have it
//! on their disks, and it replaces a leader that fails.
//!
//! Keys are divided into *shards*, and one node leads each shard. The leader appends the messages of all the shard's keys
//! to one *journal*, which the other nodes replicate. An entry is *committed* once all *in-sync replicas* have stored it.
//! Each node then adds the message to its key's *log*, and **the message's index in that log is its offset**.
//!
//! **Start with `send.rs`**, which follows one `send` from the request to its offset and its reply. Then read on as far
//! as you like:
//!
//! | module | job |
//! |---|---|
//! | [`consume`] | Polls, and the offsets that consumers commit. |
//! | [`broker`], [`shard`] | The state of a node and of each shard. A *broker* is a node's logic, without any I/O. |
//! | [`node`] | The I/O: it passes requests and timers to the broker, stores the changes, and sends the output. |
//! | [`network`] | *Batches*, each of which carries everything that is pending for one peer. |
//! | [`failover`] | Replacing a leader or a replica that has failed. |
//! | [`catch_up`] | Sending a peer what it has missed. |
//! | [`bursts`] | Limits on the data in flight, so that a busy node does not look like a failed one. |
//! | [`disk`] | What a node stores, how it restarts, and how it recognizes a wrong data directory. |
//!
//! Two terms appear everywhere, because a node may restart with or without its data. An *incarnation* is one run of a
//! node's process, and a *member* is a node with one of its disks.
//!
//! `challenges/kafka/FAILOVER.md` builds the same design in one file, with one shard and without a disk.

mod broker;
mod bursts;
mod catch_up;
mod consume;
mod disk;
mod failover;
mod network;
mod node;
mod send;
pub(crate) mod settings;
mod shard;
#[cfg(test)]
mod tests;

pub(crate) use node::Kafka;
