//! Measures the network, and derives from it how long values may wait and when a message is late.

use std::collections::VecDeque;
use std::time::Duration;

use glomers::Context;
use serde::{Deserialize, Serialize};

/// The time since the node started.
pub(crate) type Time = Duration;

const fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

/// The time between rounds while values travel directly, so that rounds only repair losses.
pub(crate) const REPAIR_ROUND: Duration = ms(2000);

/// A busy hub with shorter rounds skips the empty ones for this long. With less, short pauses in the load cost
/// messages. With more, the leaves notice a dead hub later.
pub(crate) const MIN_PROMISE: Duration = ms(350);

/// The longest round that a latency leads to. Maelstrom's final reads come 10 s after the last write.
const MAX_ROUND: Duration = ms(5000);

/// The most of a latency that is kept free for delays which no round trip has shown yet. With less, a busy
/// machine causes extra rounds. With more, all rounds are shorter.
const MAX_MARGIN: Duration = ms(40);

/// How late a timer fires on a machine that is not overloaded.
pub(crate) const TIMER_DELAY: Duration = ms(5);

/// How much later than any recent message one may be before it is overdue. With less, a busy machine looks
/// like a dead hub. With more, a failover takes longer.
const SLACK: Duration = ms(150);

/// The shortest round trip that a node assumes before the hub has measured the network. The first message may have
/// been lucky. With more, the default would start by sending directly, which costs a tenth of its messages in 3d.
const MIN_GUESS: Duration = ms(400);

/// How long to wait for a reply before any round trip is known.
pub(crate) const FIRST_TIMEOUT: Duration = ms(600);

/// The trade-off between messages and latency.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pace {
    /// Without faults, every value reaches every node within this time, with as few messages as that allows.
    MaxLatency(Duration),
    /// Every value goes straight to all nodes.
    Direct,
    /// The hub's rounds are this far apart, whatever the network.
    Rounds(Duration),
}

impl Pace {
    /// The latency that challenge 3d allows.
    pub const BALANCED: Self = Self::MaxLatency(ms(600));
    /// A latency well within that of challenge 3e.
    pub const FRUGAL: Self = Self::MaxLatency(ms(1700));
}

/// How values travel at the moment.
///
/// Take a latency of 600 ms, and a steady round trip of 200 ms. A value's two hops take one round trip, and the
/// margin is 40 ms, which leaves a `round` of 360 ms. A leaf aims its batch to reach the hub 13 ms early, the `lead`.
/// The hub knows a batch to be meant for a round if it comes in the 20 ms before, the `window`.
pub(crate) struct Plan {
    /// The time between the hub's rounds.
    pub(crate) round: Duration,
    /// If there is a latency to keep, how long a value may wait at its leaf and at the hub together.
    pub(crate) max_wait: Option<Duration>,
    /// If leaves can hold values back, how long before a round their values should reach the hub.
    pub(crate) lead: Option<Duration>,
    /// How much before its round a batch that was held back can reach the hub.
    pub(crate) window: Duration,
    /// If values go straight to all nodes, how long they may first wait for others.
    pub(crate) direct: Option<Duration>,
}

impl Plan {
    fn for_latency(limit: Duration, network: Network) -> Self {
        let margin = (limit / 12).min(MAX_MARGIN);
        // A few samples do not show the worst case of an unsteady network, so add a third to their range.
        let available = limit.saturating_sub(margin + network.spread() / 3);
        let round = available.saturating_sub(network.slowest.into());
        if round <= margin {
            return Self::direct(available.saturating_sub(network.longest_hop()));
        }
        let max_wait = whole_wait(round);
        // A leaf aims at a round by the arrival of the last one, so it is off by as much as the network varies.
        // Leaves hold nothing back if that costs more than an eighth of the round.
        let aiming_error = network.spread();
        let can_aim = aiming_error <= round / 8;
        let round = if can_aim { round - aiming_error } else { round };
        Self {
            round: whole_wait(round).max(ms(1)),
            lead: can_aim.then_some(margin / 3),
            window: margin / 2 + network.spread(),
            max_wait: Some(max_wait),
            direct: None,
        }
    }

    /// Returns the plan for an unknown network. Only sending directly is safe there, but it is expensive. So values
    /// first wait a little for the hub's first message, which usually shows that two hops fit.
    fn for_start(limit: Duration) -> Self {
        // This waits for a tenth of the time that one hop of challenge 3d leaves.
        let wait = limit.saturating_sub(ms(100)) / 10;
        Self {
            // The next round announces the hub's measurement.
            round: MIN_PROMISE,
            ..Self::direct(wait)
        }
    }

    fn direct(wait: Duration) -> Self {
        Self {
            round: REPAIR_ROUND,
            lead: None,
            window: Duration::ZERO,
            max_wait: None,
            direct: Some(whole_wait(wait)),
        }
    }

    fn for_rounds(round: Duration) -> Self {
        let round = round.clamp(ms(1), Millis::MAX.into());
        Self {
            round,
            lead: Some((round / 4).min(SLACK)),
            window: Duration::ZERO,
            max_wait: None,
            direct: None,
        }
    }
}

/// Limits a wait, and rounds it down to whole milliseconds, because timers round up.
fn whole_wait(wait: Duration) -> Duration {
    Millis::from(wait.min(MAX_ROUND)).into()
}

/// Makes the plan. The hub has the most round trips, so it measures the network for all nodes.
pub(crate) struct Pacer {
    cx: Context,
    pace: Pace,
    measured: Option<Network>,
    guessed: Option<Network>,
    has_warned: bool,
    /// At the hub, the end of the log at the last round, and a moving average of its growth per round and leaf.
    log_end: u64,
    load: f64,
}

impl Pacer {
    pub(crate) fn new(cx: &Context, pace: Pace) -> Self {
        Self {
            cx: cx.clone(),
            pace,
            measured: None,
            guessed: None,
            has_warned: false,
            log_end: 0,
            load: 0.0,
        }
    }

    pub(crate) fn plan(&self) -> Plan {
        match (self.pace, self.network()) {
            (Pace::MaxLatency(limit), Some(network)) => Plan::for_latency(limit, network),
            (Pace::MaxLatency(limit), None) => Plan::for_start(limit),
            (Pace::Direct, _) => Plan::direct(Duration::ZERO),
            (Pace::Rounds(round), _) => Plan::for_rounds(round),
        }
    }

    /// Takes the hub's measurement, if it has one, when a message between the hub and a leaf arrives.
    pub(crate) fn update(&mut self, measured: Option<Network>, now: Time) {
        // No node sends before all have started, so the first message cannot have taken longer than we have run.
        let guess = (2 * now).max(MIN_GUESS).into();
        self.guessed.get_or_insert(Network {
            fastest: guess,
            slowest: guess,
        });
        self.measured = measured.or(self.measured);
        if let (Pace::MaxLatency(limit), Some(network)) = (self.pace, measured)
            && network.longest_hop() > limit
            && !std::mem::replace(&mut self.has_warned, true)
        {
            self.cx.log(&format!(
                "cannot keep the maximum latency of {} ms, because one hop takes up to {} ms: \
                 sending every value directly and at once",
                limit.as_millis(),
                network.longest_hop().as_millis(),
            ));
        }
    }

    /// Counts a regular round of the hub, and returns whether the leaves should hold their values for the next.
    /// Holding uses up part of the margin, and saves almost nothing if few leaves get two values in a round.
    pub(crate) fn should_hold(&mut self, log_end: u64, leaf_count: usize) -> bool {
        let growth = log_end - std::mem::replace(&mut self.log_end, log_end);
        self.load += (growth as f64 / leaf_count.max(1) as f64 - self.load) / 4.0;
        let is_worthwhile = matches!(self.pace, Pace::Rounds(_)) || self.load > 0.4;
        is_worthwhile && self.measured.is_some() && self.plan().lead.is_some()
    }

    /// Replaces the guess, because the hub may never report a measurement.
    pub(crate) fn guess(&mut self, network: Option<Network>) {
        self.guessed = network;
    }

    pub(crate) fn measured(&self) -> Option<Network> {
        self.measured
    }

    pub(crate) fn round_trip(&self) -> Duration {
        self.network()
            .map_or_default(|network| network.slowest.into())
    }

    fn network(&self) -> Option<Network> {
        self.measured.or(self.guessed)
    }
}

/// The range of recent round trips.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Network {
    fastest: Millis,
    slowest: Millis,
}

impl Network {
    fn spread(self) -> Duration {
        Duration::from(self.slowest).saturating_sub(self.fastest.into())
    }

    fn longest_hop(self) -> Duration {
        Duration::from(self.fastest) / 2 + self.spread()
    }
}

/// A node's recent round trips to all of its peers.
///
/// Lateness is relative. If one peer is slow while others reply in time, that peer is late, and its round trips
/// do not count. If all replies stay late for a while, the network has become slower.
#[derive(Default)]
pub(crate) struct RoundTrips {
    /// The end and the length of each round trip that counts, the oldest first.
    samples: VecDeque<(Time, Duration)>,
    /// The end of the first late round trip since the last timely one.
    late_since: Option<Time>,
}

impl RoundTrips {
    /// How long a sample counts. With less, the plan forgets how unsteady the network is. With more, one
    /// hiccup shortens the rounds for longer.
    const MEMORY: Duration = ms(2000);
    /// The limits on the number of samples, whatever their age.
    const MIN_COUNT: usize = 8;
    const MAX_COUNT: usize = 32;

    /// Records a round trip that has ended `now`, and returns whether it was timely.
    pub(crate) fn add(&mut self, sample: Duration, now: Time) -> bool {
        if let Some(&(timely_at, _)) = self.samples.back()
            && sample > self.timeout()
        {
            // A node that resumes after a pause finds many late messages at once, which says nothing.
            let late_since = *self.late_since.get_or_insert(now);
            if now < late_since + SLACK || now < timely_at + sample {
                return false;
            }
            self.samples.clear();
        }
        self.late_since = None;
        self.samples.push_back((now, sample));
        while self.samples.len() > Self::MAX_COUNT
            || (self.samples.len() > Self::MIN_COUNT && self.samples[0].0 + Self::MEMORY < now)
        {
            self.samples.pop_front();
        }
        true
    }

    /// Returns the range of the samples. The fewer there are, the more it is widened.
    pub(crate) fn network(&self) -> Option<Network> {
        let lengths = self.samples.iter().map(|&(_, length)| length);
        let fastest = lengths.clone().min()?;
        let slowest = lengths.max()?;
        let count = self.samples.len() as u32;
        let doubt = (slowest - fastest) * (Self::MAX_COUNT as u32 - count) / (4 * count);
        Some(Network {
            fastest: fastest.into(),
            slowest: (slowest + doubt).into(),
        })
    }

    /// Returns how long a reply may take.
    pub(crate) fn timeout(&self) -> Duration {
        // The first few samples may all have been lucky.
        let slack = if self.samples.len() < 4 {
            2 * SLACK
        } else {
            SLACK
        };
        self.network()
            .map_or(FIRST_TIMEOUT, |network| slack + network.slowest.into())
    }

    /// Returns how much later than expected a message may arrive.
    pub(crate) fn tolerance(&self) -> Duration {
        SLACK + self.network().map_or_default(Network::spread)
    }
}

/// Returns the time between the rounds of an idle hub. A small cluster then sends one message per second.
pub(crate) fn heartbeat_interval(leaf_count: usize) -> Duration {
    Duration::from_secs(leaf_count.clamp(1, 16) as u64)
}

/// Returns the first of `tick`, `tick + interval`, `tick + 2 * interval` and so on that is not before `earliest`.
pub(crate) fn next_tick(tick: Time, interval: Duration, earliest: Time) -> Time {
    let missed = earliest.saturating_sub(tick).as_nanos();
    tick + Duration::from_nanos_u128(missed.next_multiple_of(interval.as_nanos()))
}

/// A duration in a message, in whole milliseconds.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Millis(u32);

impl Millis {
    const MAX: Self = Self(u32::MAX);
}

impl From<Duration> for Millis {
    fn from(duration: Duration) -> Self {
        duration.as_millis().try_into().map_or(Self::MAX, Self)
    }
}

impl From<Millis> for Duration {
    fn from(Millis(count): Millis) -> Self {
        ms(count.into())
    }
}
