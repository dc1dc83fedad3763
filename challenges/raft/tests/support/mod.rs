//! Test helpers for the programs that store data with the `raft` crate. Their test targets include this module with
//! `#[path]`.

pub mod data_dir;
pub mod disk_loss;
pub mod driven;
