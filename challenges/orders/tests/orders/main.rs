//! Simulation tests for the `orders` challenge, a shop with orders, stock and payments.

mod adversary;
mod broken_invariant;
mod claims;
mod cluster;
mod cost;
mod data_dir;
mod elastic;
mod every_order; // Exhaustive search over all orderings of events.
mod idle;
mod late_reply;
mod on_disk;
mod recovery;
mod restart;
mod sharded;
mod simple;
mod steps;
mod swarm;
