//! The specification of the registers: the challenges' options and targets ([`official`]), every
//! kind of fault ([`faults`], [`swarm`]), and checks for anomalies that the workload's checker
//! cannot see ([`checks`], [`unseen`]), also in the steps of the lesson ([`steps`]).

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
