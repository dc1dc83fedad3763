//! Tests of load balancing in virtual time.

mod adversary;
#[path = "../../../../tests/support/attack.rs"]
mod attack;
mod cluster;
mod cost;
mod every_order;
mod options;
mod policies;
mod steps;
mod swarm;
