//! Integration tests of the harness, through its public API.

mod adversary;
#[path = "../audit/mod.rs"]
mod audit;
mod endings;
mod evidence;
mod explore;
mod layers;
mod panics;
mod real_time;
mod recovery;
mod restarts;
mod sentences;
mod side_channels;
mod simulation;
mod stalls;
mod steering;
mod storms;
mod warnings;
mod workloads;
