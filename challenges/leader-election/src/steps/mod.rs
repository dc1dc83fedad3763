//! The early steps of the lesson (`README.md`). These implementations elect a leader without using a lease.

#[path = "step2_bully.rs"]
pub mod bully;
#[path = "step1_first_live.rs"]
pub(crate) mod first_live;
