//! The specification of broadcast, in virtual time.

mod adaptivity;
mod challenges;
mod delivery;
mod every_order;
mod faults;
mod former;
mod rig;
mod steps;
mod swarm;
