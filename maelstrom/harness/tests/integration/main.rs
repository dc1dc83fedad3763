//! Integration tests of the harness, through its public API.

mod adversary;
mod crashes;
mod endings;
mod evidence;
mod exchanges;
mod explore;
mod layers;
mod onset;
mod panics;
mod real_time;
mod recovery;
mod relays;
mod restarts;
mod rule_coverage;
mod sentences;
mod side_channels;
mod simulation;
mod small_values;
mod staleness;
mod stalls;
mod starts;
mod steering;
mod storms;
mod warnings;
mod workloads;
