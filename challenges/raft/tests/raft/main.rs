//! Tests of the `raft` crate. They cover storage, the `Replica` type, and the safety properties and scenarios from the
//! Raft paper.

mod admission;
mod cluster;
mod cluster_id;
mod disk;
mod every_order;
mod files;
mod founding;
mod live;
mod local_snapshots;
mod one_server;
mod quiet;
mod replica;
mod restarts;
mod safety;
mod split_votes;
mod time_bounds;
mod transcripts;
