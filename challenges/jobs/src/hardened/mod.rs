//! The balancer and the worker. Together they ensure that each job runs once as long as its worker stays reachable,
//! regardless of the policy that assigns jobs to workers.

pub(crate) mod balancer;
pub(crate) mod delivery;
pub(crate) mod expiring;
pub(crate) mod health;
pub(crate) mod intake;
pub mod message;
pub(crate) mod peer;
pub(crate) mod polling;
pub(crate) mod worker;
