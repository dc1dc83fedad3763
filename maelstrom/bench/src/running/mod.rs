//! Running one test: the workloads, the event loop, the checkers and the stored results.

pub mod check;
pub mod metrics;
pub mod runner;
pub mod store;
pub mod workload;
