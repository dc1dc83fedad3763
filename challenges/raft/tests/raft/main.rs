//! Tests of the `raft` crate: the paper's safety properties and scenarios, storage, and `Replica`.

mod admission;
mod cluster;
#[path = "../support/controlled_node.rs"]
mod controlled_node;
mod disk;
mod files;
mod local_snapshots;
mod one_server;
mod quiet;
mod replica;
mod safety;
mod transcripts;
