//! The step that leads to the solution.

pub mod by_hand;
