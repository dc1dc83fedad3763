//! The bench as those who test nodes use it.

mod explore;
mod layers;
mod simulation;
mod steering;
mod warnings;
mod workloads;
