//! The balancer and the worker, which run each job once, whichever policy chooses its worker.

pub(crate) mod balancer;
pub(crate) mod chase;
pub(crate) mod delivery;
pub(crate) mod entry;
pub(crate) mod expiring;
pub(crate) mod health;
pub mod message;
pub(crate) mod peer;
pub(crate) mod worker;
