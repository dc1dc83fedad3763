//! One run of a workload against a cluster, with its checks and its files. Start with [`phases`].

pub mod audits;
pub mod check;
pub mod metrics;
pub mod observer;
pub mod phases;
pub(crate) mod runner;
pub mod store;
pub mod warning;
pub mod workload;
