//! Load balancing in virtual time.

mod cluster;
mod cost;
mod every_order;
mod options;
mod policies;
mod steps;
mod swarm;
