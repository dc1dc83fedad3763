//! Simulation tests for the `orders` challenge, a shop with orders, stock and payments.

mod adversary;
#[path = "../../../../tests/support/attack.rs"]
mod attack;
mod cluster;
mod cost;
mod data_dir;
mod elastic;
mod every_order; // Exhaustive search over all orderings of events.
mod idle;
mod late_reply;
mod on_disk;
#[path = "../../../../tests/support/outages.rs"]
mod outages;
mod recovery;
mod restart;
mod sharded;
mod steps;
#[path = "../../../raft/tests/support/mod.rs"]
mod support;
mod swarm;
