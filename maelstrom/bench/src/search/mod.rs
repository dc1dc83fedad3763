//! Searches for failures across many runs. The techniques are seeded simulation, swarm testing (runs with random
//! configurations), shrinking (minimizing a failing run) and exhaustive search.

pub mod simulation;
