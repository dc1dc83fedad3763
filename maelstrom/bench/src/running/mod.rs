//! Everything needed to run one test: the workloads, the event loop, the checkers and the result store.

pub mod check;
pub mod metrics;
pub mod runner;
pub mod store;
pub mod workload;
