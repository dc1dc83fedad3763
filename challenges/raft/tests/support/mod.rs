//! Test helpers for the programs that depend on the `raft` crate for storage. Each program's tests include this module
//! through a `#[path]` attribute.

pub mod controlled_node;
pub mod data_dir;
pub mod disk_loss;
