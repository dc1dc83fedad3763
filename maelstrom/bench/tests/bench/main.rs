//! The bench as those who test nodes use it.

mod adversary;
mod anomalies;
mod explore;
mod layers;
mod recovery;
mod side_channels;
mod simulation;
mod steering;
mod warnings;
mod workloads;
