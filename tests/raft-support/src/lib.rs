//! Helpers for testing programs that store their data with the `raft` crate. They are not in `test-support`, so that the
//! other challenges' tests do not compile Raft.

pub mod data_dir;
pub mod disk_loss;
pub mod start_mode;
