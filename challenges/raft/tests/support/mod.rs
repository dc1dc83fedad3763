//! Test code for the programs that store data through `raft`. Their test targets include this module by its path.

pub mod data_dir;
pub mod disk_loss;
pub mod driven;
