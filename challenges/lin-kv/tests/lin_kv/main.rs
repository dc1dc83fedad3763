//! Tests of lin-kv: the cost of operations, behavior under faults, and durability.

mod adversary;
#[path = "../../../../tests/support/attack.rs"]
mod attack;
mod cluster;
mod cost;
mod data_dir;
mod disk;
mod every_order;
mod faults;
mod invariants;
mod official;
#[path = "../../../../tests/support/outages.rs"]
mod outages;
mod process;
mod recovery;
mod simple;
mod steps;
#[path = "../../../raft/tests/support/mod.rs"]
mod support;
mod swarm;
mod wire;
