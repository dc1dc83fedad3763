//! The early steps of the lesson (`README.md`). These implementations elect a leader without using a lease.

pub mod bully;
pub(crate) mod first_live;
