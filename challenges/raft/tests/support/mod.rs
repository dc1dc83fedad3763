//! Test helpers for the programs that store data with the `raft` crate. Their test targets include this module with
//! `#[path]`.

pub mod controlled_node;
pub mod data_dir;
pub mod disk_loss;
