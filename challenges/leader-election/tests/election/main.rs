//! Integration tests of leader election. Most of them run in simulation.

mod adversary;
#[path = "../../../../tests/support/attack.rs"]
mod attack;
mod clocks;
mod cluster;
mod cost;
mod data_dir;
mod every_order;
mod lease;
#[path = "../../../../tests/support/outages.rs"]
mod outages;
mod recovery;
mod steps;
#[path = "../../../raft/tests/support/mod.rs"]
mod support;
mod swarm;
