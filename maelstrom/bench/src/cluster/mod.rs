//! The cluster under test: its nodes, network, services and faults, and the formats in which they are recorded.

pub mod generator;
pub mod host;
pub mod nemesis;
pub mod net;
pub mod service;
pub mod steering;
pub mod trace;
