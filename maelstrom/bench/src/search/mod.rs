//! Searches for failures across many runs, with seeded runs, swarm testing, shrinking and exhaustive search.

pub mod simulation;
