//! Tests of the `raft` crate. They cover storage, the `Replica` type, and the safety properties and scenarios from the
//! Raft paper.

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
