//! Tests the transactional registers. [`official`] checks the challenges' options and targets, and [`faults`] and
//! [`swarm`] inject every kind of fault. [`checks`] and [`unseen`] cover anomalies that the workload's checker
//! cannot see, and [`steps`] applies those checks to the steps of the lesson.

mod adversary;
#[path = "../../../../tests/support/attack.rs"]
mod attack;
mod checks;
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
mod unseen;
