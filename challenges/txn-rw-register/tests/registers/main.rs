//! Tests the solutions to the `txn-rw-register` workload.
//!
//! Module [`official`] runs challenges 6a to 6c with the options that Fly.io specifies. Module [`faults`] injects every
//! kind of fault, and module [`swarm`] injects random combinations of faults.
//!
//! The workload's checker misses some anomalies, so module [`checks`] defines additional checks. Module [`detection`]
//! tests that these checks catch broken nodes. Module [`steps`] runs the checks on each implementation that the lesson
//! (`README.md`) presents.

mod adversary;
mod checks;
mod claims;
mod detection;
mod durability;
mod durable_step;
mod every_order;
mod faults;
mod load;
mod mutants;
mod official;
mod options;
mod overwrites;
mod recovery;
mod simple;
mod steps;
mod swarm;
mod transaction;
