//! The early steps of the lesson (`README.md`). These implementations elect a leader without using a lease.

pub(crate) mod step1_first_live;
pub mod step2_bully;
