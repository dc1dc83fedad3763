//! Integration tests of leader election. Most of them run in simulation.

mod adversary;
mod claims;
mod clocks;
mod cluster;
mod cost;
mod data_dir;
mod every_order;
mod lease;
mod recovery;
mod simple;
mod steps;
mod swarm;
