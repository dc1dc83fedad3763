//! Tests the broadcast solutions in simulated clusters.

mod adaptivity;
mod adversary;
#[path = "../../../../tests/support/attack.rs"]
mod attack;
mod challenges;
mod common;
mod compat;
mod delivery;
mod every_order;
mod faults;
#[path = "../../../../tests/support/outages.rs"]
mod outages;
mod recovery;
mod simple;
mod stalls;
mod steps;
mod swarm;
