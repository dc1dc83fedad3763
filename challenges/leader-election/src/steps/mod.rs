//! The early steps of the lesson (`README.md`). These implementations elect a leader without using a lease.

// The files are named so that they sort in the order of the lesson.
#[path = "step2_bully.rs"]
pub mod bully;
#[path = "step1_first_live.rs"]
pub(crate) mod first_live;
