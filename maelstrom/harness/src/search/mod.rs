//! The search for failures across many runs.

pub mod simulation;
