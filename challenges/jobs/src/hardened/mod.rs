//! The hardened solution. Each node is both a *balancer*, which assigns jobs to workers, and a *worker*, which runs
//! them.
//!
//! The worker has a fixed number of slots, and each slot runs one job at a time. The balancer uses one of the
//! [`policies`] to choose a worker for each job. Nodes piggyback their load on other messages, so an idle cluster sends
//! nothing.
//!
//! Under every policy, a job runs exactly once, provided that its worker stays reachable. If the worker's reply is
//! overdue, the balancer asks the worker for the job's status. The balancer reassigns the job only if the job
//! definitely did not start, or if the worker is unreachable.

pub(crate) mod balancer;
pub(crate) mod delivery;
pub(crate) mod expiring;
pub(crate) mod health;
pub(crate) mod intake;
pub(crate) mod message;
pub(crate) mod node;
pub(crate) mod peer;
pub(crate) mod policies;
pub(crate) mod policy;
pub(crate) mod polling;
pub(crate) mod worker;
