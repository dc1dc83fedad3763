//! Tests the transactional registers. Module [`official`] runs the challenges with their official options. Module
//! [`faults`] injects every kind of fault, and module [`swarm`] injects random combinations of faults. Modules
//! [`checks`] and [`detection`] cover anomalies that the workload's checker cannot detect, and module [`steps`] applies
//! those checks to the steps of the lesson.

mod adversary;
#[path = "../../../../tests/support/attack.rs"]
mod attack;
mod checks;
mod detection;
mod every_order;
mod faults;
mod load;
mod mutants;
mod official;
mod options;
#[path = "../../../../tests/support/outages.rs"]
mod outages;
mod recovery;
mod simple;
mod steps;
mod swarm;
mod transaction;
