//! Searching for failures over many runs: seeds, swarms, shrinking and exhaustive search.

pub mod simulation;
