//! The networks and faults under which mutants run, each of which exposes some flaws.

use std::fmt;

use eddy_bench::nemesis::{ClockSkew, Delays, Fault, Kill, Loss, Partition, Schedule, Target};
use eddy_bench::net::Latency;
use eddy_bench::simulation::{Simulation, ms, secs};

/// A network and its faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FaultProfile {
    Calm,
    /// Messages take a random time, 20 ms on average.
    LowLatency,
    HighLatency,
    Loss,
    /// Messages overtake each other.
    Reordering,
    LossAndReordering,
    Partitions,
    OneCutOff,
    /// One node at a time is killed. There is no latency, so every message that it already sent arrives.
    Kills,
    /// The first node is killed once and restarts after 1 ms. More kills would hide anomalies: a request that is
    /// interrupted by a kill may take effect at any later time, and a few such requests can explain any value.
    OneKill,
    /// Wall clocks step back and forth.
    Clocks,
}

impl FaultProfile {
    /// Adds the latency and the faults of this profile to a simulation.
    pub fn apply_to(self, simulation: Simulation) -> Simulation {
        let simulation = simulation.latency(self.latency());
        self.faults()
            .into_iter()
            .fold(simulation, Simulation::nemesis)
    }

    fn latency(self) -> Latency {
        match self {
            FaultProfile::Calm
            | FaultProfile::Kills
            | FaultProfile::Loss
            | FaultProfile::Partitions
            | FaultProfile::Clocks => Latency::constant(ms(0)),
            FaultProfile::LowLatency
            | FaultProfile::OneCutOff
            | FaultProfile::OneKill
            | FaultProfile::LossAndReordering => Latency::exponential(ms(20)),
            FaultProfile::Reordering => Latency::exponential(ms(50)),
            FaultProfile::HighLatency => Latency::exponential(ms(300)),
        }
    }

    fn faults(self) -> Vec<Schedule> {
        match self {
            FaultProfile::Calm | FaultProfile::LowLatency | FaultProfile::HighLatency => Vec::new(),
            FaultProfile::Loss => vec![Loss::of(0.3).always()],
            FaultProfile::Reordering => vec![Delays::of(0.2, secs(2)).always()],
            FaultProfile::LossAndReordering => {
                vec![Loss::of(0.2).always(), Delays::of(0.2, ms(900)).always()]
            }
            FaultProfile::Partitions => vec![Partition::any().every(secs(2))],
            FaultProfile::OneCutOff => vec![Partition::one().every(secs(2))],
            FaultProfile::Kills => vec![Kill::one().every(secs(2))],
            FaultProfile::OneKill => vec![Kill::of(Target::Node(0)).between(ms(5_400), ms(5_401))],
            FaultProfile::Clocks => vec![ClockSkew::up_to_ms(1000).every(ms(300))],
        }
    }
}

impl fmt::Display for FaultProfile {
    /// Writes the faults and the latency.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut parts: Vec<String> = self.faults().iter().map(Schedule::to_string).collect();
        let latency = self.latency();
        if !latency.mean().is_zero() {
            parts.push(format!("latency {latency}"));
        }
        match parts.is_empty() {
            true => f.write_str("–"),
            false => f.write_str(&parts.join(", ")),
        }
    }
}
