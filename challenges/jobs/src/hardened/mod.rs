//! The *balancer*, which assigns jobs to workers, and the *worker*, which runs them.
//!
//! Together they guarantee that a job runs exactly once, provided that its worker stays reachable. This guarantee holds
//! under every load-balancing policy.

pub(crate) mod balancer;
pub(crate) mod delivery;
pub(crate) mod expiring;
pub(crate) mod health;
pub(crate) mod intake;
pub mod message;
pub(crate) mod peer;
pub(crate) mod policy;
pub(crate) mod polling;
pub(crate) mod worker;
