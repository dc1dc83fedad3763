//! Tests the broadcast solutions in simulated clusters, and once as real processes.

mod adversary;
mod as_processes;
mod busy_machine;
mod challenges;
mod claims;
mod common;
mod delivery;
mod displayed_state;
mod durability;
mod durable_step;
mod every_order;
mod failover;
mod faults;
mod promise;
mod recovery;
mod repairs;
mod simple;
mod steps;
mod swarm;
#[allow(dead_code, reason = "only the table of `make scale` counts bytes")]
mod traffic;
mod under_faults;
mod without_directory;
