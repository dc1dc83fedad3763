//! The steps of the lesson that elect a leader without a lease.

pub mod bully;
pub(crate) mod first_live;
