//! Integration tests of the harness, through its public API.

mod adversary;
mod explore;
mod layers;
mod recovery;
mod side_channels;
mod simulation;
mod stalls;
mod steering;
mod storms;
mod warnings;
mod workloads;
