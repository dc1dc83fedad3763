//! Lists the kinds of fault that a swarm can inject, and samples each fault's severity and timing. A *swarm* is a
//! series of runs, each with a random configuration.

use std::time::Duration;

use rand::RngExt;

use super::{Totals, ms};
use crate::cluster::nemesis::{
    ClockSkew, Delays, Duplication, Fault, Kill, Loss, Partition, Pause, Schedule, Target, Timing,
};
use crate::tools::seed::ChaCha8Rng;

/// The upper limit on the mean duration of a *brief* fault, in milliseconds. Such a fault is so short that it can end
/// while a message is still in flight.
const MAX_BRIEF_FAULT_MS: u64 = 50;

/// A kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum FaultKind {
    /// Some nodes cannot reach others.
    Partition,
    /// Messages between two nodes are dropped in one direction only.
    OneWay,
    /// Messages are lost.
    Loss,
    /// Messages arrive twice.
    Duplication,
    /// Messages are overtaken by later ones.
    Delays,
    /// Nodes are killed and restarted, and lose their in-memory state.
    Kill,
    /// Nodes are suspended and resumed, and keep their in-memory state.
    Pause,
    /// Wall clocks are wrong.
    ClockSkew,
}

impl FaultKind {
    /// Every kind.
    pub const ALL: [FaultKind; 8] = [
        FaultKind::Partition,
        FaultKind::OneWay,
        FaultKind::Loss,
        FaultKind::Duplication,
        FaultKind::Delays,
        FaultKind::Kill,
        FaultKind::Pause,
        FaultKind::ClockSkew,
    ];

    /// The fault kinds that affect the links between nodes.
    pub const OF_LINKS: [FaultKind; 5] = [
        FaultKind::Partition,
        FaultKind::OneWay,
        FaultKind::Loss,
        FaultKind::Duplication,
        FaultKind::Delays,
    ];

    /// Returns the name of this kind in the `--nemesis` option, such as `one-way`.
    #[doc(hidden)]
    pub fn option_name(self) -> &'static str {
        match self {
            FaultKind::OneWay => "one-way",
            FaultKind::Delays => "delay",
            FaultKind::ClockSkew => "clock-skew",
            other => other.name(),
        }
    }

    /// Returns whether this is one of the network faults that the [adversary](super::Swarm::adversary) injects. The
    /// adversary is a nemesis that makes targeted attacks.
    #[doc(hidden)]
    pub fn is_made_by_adversary(self) -> bool {
        matches!(
            self,
            FaultKind::Partition | FaultKind::OneWay | FaultKind::Loss | FaultKind::Delays
        )
    }

    /// Returns the display name of this kind. The name is also used to derive this kind's random number stream.
    pub(super) fn name(self) -> &'static str {
        match self {
            FaultKind::Partition => "partition",
            FaultKind::OneWay => "one-way partition",
            FaultKind::Loss => "loss",
            FaultKind::Duplication => "duplication",
            FaultKind::Delays => "delays",
            FaultKind::Kill => "kill",
            FaultKind::Pause => "pause",
            FaultKind::ClockSkew => "clock skew",
        }
    }

    /// Returns the number of times this kind of fault had an effect.
    pub(super) fn effect_count(self, totals: &Totals) -> u64 {
        match self {
            FaultKind::Partition | FaultKind::OneWay => totals.dropped,
            FaultKind::Loss => totals.lost,
            FaultKind::Duplication => totals.duplicated,
            FaultKind::Delays => totals.delayed,
            FaultKind::Kill => totals.kills,
            FaultKind::Pause => totals.pauses,
            FaultKind::ClockSkew => totals.clock_bumps,
        }
    }

    /// Samples a severity and a timing for a fault of this kind. `end` is the time at which fault injection stops.
    /// There are three possible timings: a recurring fault, a recurring brief fault, and a one-time fault.
    pub(super) fn sample(self, end: Duration, rng: &mut ChaCha8Rng) -> ScheduledFault {
        let end_ms = end.as_millis() as u64;
        let severity = rng.random::<f64>();
        let interval = ms(rng.random_range(500..=1000.max(end_ms / 3)));
        // `Timing::Every` takes the mean length of a healthy period and the mean length of a faulty period.
        let timing = match rng.random_range(0..3) {
            0 => Timing::Every(interval, interval),
            1 => Timing::Every(interval, ms(rng.random_range(1..=MAX_BRIEF_FAULT_MS))),
            _ => {
                let start_ms = rng.random_range(0..=end_ms / 2);
                let stop_ms = start_ms + rng.random_range(1..=end_ms / 2);
                Timing::Between(ms(start_ms), Some(ms(stop_ms)))
            }
        };
        ScheduledFault {
            kind: self,
            severity,
            timing,
        }
    }
}

/// A kind of fault with its sampled severity and timing.
#[derive(Clone, Copy, Debug)]
pub(super) struct ScheduledFault {
    pub(super) kind: FaultKind,
    /// The severity, from 0 (hardly any effect) to 1 (the maximum).
    severity: f64,
    timing: Timing,
}

impl ScheduledFault {
    pub(super) fn to_schedule(self) -> Schedule {
        // Round to whole percentages and milliseconds, so that the printed values are exact.
        let scaled_probability =
            |max_percent: f64| (1.0 + self.severity * (max_percent - 1.0)).round() / 100.0;
        let scaled_ms = |max_ms: f64| (10.0 + self.severity * (max_ms - 10.0)).round();
        let target = if self.severity < 0.5 {
            Target::One
        } else {
            Target::Minority
        };
        let fault: Box<dyn Fault> = match self.kind {
            FaultKind::Partition => Box::new(Partition::any()),
            FaultKind::OneWay => Box::new(Partition::one_way()),
            FaultKind::Loss => Box::new(Loss::of(scaled_probability(20.0))),
            FaultKind::Duplication => Box::new(Duplication::of(scaled_probability(30.0))),
            FaultKind::Delays => {
                let max_delay = ms(scaled_ms(1000.0) as u64);
                Box::new(Delays::of(scaled_probability(30.0), max_delay))
            }
            FaultKind::Kill => Box::new(Kill::of(target)),
            FaultKind::Pause => Box::new(Pause::of(target)),
            FaultKind::ClockSkew => Box::new(ClockSkew::up_to_ms(scaled_ms(5000.0) as i64)),
        };
        Schedule::new(fault, self.timing)
    }
}
