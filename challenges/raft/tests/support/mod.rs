//! Test helpers for programs that store their data with the `raft` crate. Each program's tests include this module
//! through a `#[path]` attribute.

pub mod controlled_node;
pub mod data_dir;
pub mod disk_loss;
