//! Defines the network conditions and faults under which the mutants run. A *mutant* is a deliberately broken node.
//! Each fault profile exposes different bugs.

use std::cell::Cell;
use std::fmt;

use eddy_harness::nemesis::{ClockSkew, Delays, Fault, Kill, Loss, Partition, Schedule, Target};
use eddy_harness::net::Latency;
use eddy_harness::simulation::{Simulation, ms, secs};

thread_local! {
    /// Whether the current test needs every message of its runs. The other tests save that time.
    pub(crate) static RECORDS_MESSAGES: Cell<bool> = const { Cell::new(false) };
}

/// A combination of network latency and injected faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum FaultProfile {
    NoFaults,
    /// Latency is exponentially distributed with a mean of 20 ms.
    LowLatency,
    /// Latency is exponentially distributed with a mean of 300 ms.
    HighLatency,
    /// The network drops 30% of the messages.
    Loss,
    /// Some messages are delayed, so messages arrive out of order.
    Reordering,
    LossAndReordering,
    Partitions,
    /// One node at a time is partitioned from all the others.
    IsolatedNode,
    /// One node at a time is killed. The network has no latency, so every message that the node has sent arrives before
    /// the kill.
    Kills,
    /// The first node is killed once and restarts after 1 ms. More kills would hide anomalies, because each kill
    /// interrupts requests. The checker must assume that an interrupted request can take effect at any later time, so a
    /// few such requests can explain any value that a read returns.
    OneKill,
    /// Wall clocks jump backward and forward.
    ClockSkew,
}

impl FaultProfile {
    /// Adds the latency and the faults of this profile to a simulation.
    pub(crate) fn apply_to(self, simulation: Simulation) -> Simulation {
        let mut simulation = simulation.latency(self.latency());
        if RECORDS_MESSAGES.get() {
            simulation = simulation.record_all_messages();
        }
        self.faults()
            .into_iter()
            .fold(simulation, Simulation::nemesis)
    }

    fn latency(self) -> Latency {
        match self {
            FaultProfile::NoFaults
            | FaultProfile::Kills
            | FaultProfile::Loss
            | FaultProfile::Partitions
            | FaultProfile::ClockSkew => Latency::constant(ms(0)),
            FaultProfile::LowLatency
            | FaultProfile::IsolatedNode
            | FaultProfile::OneKill
            | FaultProfile::LossAndReordering => Latency::exponential(ms(20)),
            FaultProfile::Reordering => Latency::exponential(ms(50)),
            FaultProfile::HighLatency => Latency::exponential(ms(300)),
        }
    }

    fn faults(self) -> Vec<Schedule> {
        match self {
            FaultProfile::NoFaults | FaultProfile::LowLatency | FaultProfile::HighLatency => {
                Vec::new()
            }
            FaultProfile::Loss => vec![Loss::of(0.3).always()],
            FaultProfile::Reordering => vec![Delays::of(0.2, secs(2)).always()],
            FaultProfile::LossAndReordering => {
                vec![Loss::of(0.2).always(), Delays::of(0.2, ms(900)).always()]
            }
            FaultProfile::Partitions => vec![Partition::any().every(secs(2))],
            FaultProfile::IsolatedNode => vec![Partition::one().every(secs(2))],
            FaultProfile::Kills => vec![Kill::one().every(secs(2))],
            FaultProfile::OneKill => vec![Kill::of(Target::Node(0)).between(ms(5_400), ms(5_401))],
            FaultProfile::ClockSkew => vec![ClockSkew::up_to_ms(1000).every(ms(300))],
        }
    }
}

impl fmt::Display for FaultProfile {
    /// Formats the profile as its list of faults, followed by its latency.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut parts: Vec<String> = self.faults().iter().map(Schedule::to_string).collect();
        let latency = self.latency();
        if !latency.mean().is_zero() {
            parts.push(format!("latency {latency}"));
        }
        if parts.is_empty() {
            f.write_str("–")
        } else {
            f.write_str(&parts.join(", "))
        }
    }
}
