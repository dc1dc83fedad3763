//! The conditions that a stated bound must not depend on, unless it names them.

use std::fmt;
use std::time::Duration;

use eddy_harness::net::Latency;
use eddy_harness::seed::ChaCha8Rng;
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::steering::{Command, Schedule, ScheduledCommand};
use rand::RngExt;

/// The highest one-way latency for which bounds are stated. It is that of challenges 3d and 3e.
pub(crate) const MAX_LATENCY: Duration = ms(100);

/// The highest one-way latency of a *fast* network. Any other network is *slow*.
pub(crate) const MAX_FAST_LATENCY: Duration = ms(10);

/// How long a node waits for its first request before it starts its background work. See `Context::wait_for_cluster`.
pub const WAIT_FOR_CLUSTER: Duration = secs(5);

/// How long clients warm a cluster up, and their rate in operations per second.
const WARM_UP: Duration = secs(1);
const WARM_UP_RATE: f64 = 20.0;

/// When a node restarts. Every solution has replicated the writes of the warm-up by then, so the restart loses none.
const RESTART_AT: Duration = secs(6);

/// What has happened to a cluster before a scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    /// No node has received a request.
    Cold,
    /// Clients have used the cluster.
    Warm,
    /// Clients have used the cluster and stopped. The node with this index has then restarted.
    Restart(usize),
}

/// The conditions of one run.
#[derive(Clone, Copy, Debug)]
pub struct Conditions {
    /// The cluster's past.
    pub start: Start,
    /// The time without requests between the start and the scenario. It may or may not outlast [`WAIT_FOR_CLUSTER`].
    pub idle: Duration,
    /// The one-way latency of every message between servers.
    pub latency: Duration,
    /// The operations per second during the scenario, besides the scenario's own.
    pub rate: f64,
}

impl Conditions {
    /// Samples conditions for a cluster of at least two nodes. The ends of each range are likely, because most bounds are
    /// tightest there.
    pub(crate) fn sample(rng: &mut ChaCha8Rng, official_rate: f64) -> Self {
        let start = match rng.random_range(0..3) {
            0 => Start::Cold,
            1 => Start::Warm,
            // Most solutions give n0 a special role.
            _ => Start::Restart(rng.random_range(0..2)),
        };
        let latency = match rng.random_range(0..8) {
            0 => Duration::ZERO,
            1..4 => MAX_LATENCY,
            _ => ms(rng.random_range(1..MAX_LATENCY.as_millis() as u64)),
        };
        let rate = match rng.random_range(0..8) {
            0..3 => 0.0,
            3 => official_rate,
            _ => official_rate.powf(rng.random()).round(),
        };
        let longest_idle = WAIT_FOR_CLUSTER + secs(2);
        Self {
            start,
            idle: ms(rng.random_range(0..longest_idle.as_millis() as u64)),
            latency,
            rate,
        }
    }

    /// Returns when the scenario begins in a [run](Self::run), counted from the start of the history.
    pub fn begins_at(&self) -> Duration {
        match self.start {
            Start::Cold => self.idle,
            Start::Warm => WARM_UP + self.idle,
            Start::Restart(_) => RESTART_AT + self.idle,
        }
    }

    /// Simulates the start, and then a scenario that lasts for `duration`. The times of its `commands` count from
    /// [its beginning](Self::begins_at).
    pub fn run(
        &self,
        cluster: Simulation,
        load: Load,
        duration: Duration,
        commands: impl IntoIterator<Item = (Duration, Command)>,
    ) -> Run {
        let traffic = |rate| Command::Traffic { rate };
        let mut timeline = match self.start {
            Start::Cold => vec![(Duration::ZERO, traffic(0.0))],
            Start::Warm | Start::Restart(_) => vec![(WARM_UP, traffic(0.0))],
        };
        if let Start::Restart(node) = self.start {
            timeline.extend(crash(node, RESTART_AT, RESTART_AT));
        }
        let begins_at = self.begins_at();
        timeline.push((begins_at, traffic(self.rate)));
        for (at, command) in commands {
            timeline.push((begins_at + at, command));
        }
        let timeline = timeline
            .into_iter()
            .map(|(at, command)| ScheduledCommand { at, command });
        let schedule = Schedule::new(timeline)
            .on_maelstrom_network()
            .expect("no command acts on a message in flight");
        cluster
            .latency(Latency::constant(self.latency))
            .commands(schedule)
            .note(self)
            .run(load.rate(WARM_UP_RATE).time_limit(begins_at + duration))
    }
}

impl fmt::Display for Conditions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{:?}, idle for {:?}, {:?} per hop, {} ops/s",
            self.start, self.idle, self.latency, self.rate
        )
    }
}

/// Returns the commands that kill the node with index `node`, and restart it.
pub fn crash(node: usize, kill_at: Duration, restart_at: Duration) -> [(Duration, Command); 2] {
    let node = format!("n{node}");
    [
        (kill_at, Command::Kill { node: node.clone() }),
        (restart_at, Command::Restart { node }),
    ]
}
