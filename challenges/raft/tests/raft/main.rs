//! The specification of Raft: the paper's properties and scenarios, the disk, and the replica.

mod admission;
mod cluster;
mod disk;
mod files;
mod local_snapshots;
mod one_server;
mod quiet;
mod replica;
mod safety;
mod transcripts;
