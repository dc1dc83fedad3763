//! The cluster under test: its nodes, network, services and faults. Module `trace` defines the formats in which the
//! cluster's activity is recorded.

pub mod generator;
pub mod host;
pub mod nemesis;
pub mod net;
pub mod service;
pub mod steering;
pub mod trace;
