//! The cluster under test: its nodes, network, services and faults, the operations for its clients, and the record of
//! what it did.

pub mod generator;
pub mod host;
pub mod nemesis;
pub mod net;
pub mod service;
pub mod steering;
pub mod trace;
