//! The plan of a round. It depends only on the seed and the round's number, never on what happened in the run.
//!
//! The probabilities were tuned on Raft implementations with one bug each. No single setting is best for all bugs:
//! healing the network between two cuts exposes some bugs but masks others. Each seed therefore has its own [`Style`].

use rand::RngExt;
use rand::seq::IndexedRandom;

use crate::seed::{ChaCha8Rng, Seed};

/// The number of keys that are written in turn on the connected side. With only one key, later or pending writes would
/// mask a lost write.
pub(super) const SHARED_KEYS: u64 = 2;

/// The total number of keys: the shared keys, and three for the bursts sent to victims.
pub(super) const KEYS: u64 = SHARED_KEYS + 3;

/// The maximum number of requests in a burst. A burst makes the victim's log longer than the connected side's.
const BURST_MAX: u64 = 12;

/// The probabilities of the optional moves in one run's rounds.
#[derive(Clone, Copy, Debug)]
pub(super) struct Style {
    burst_of_writes: f64,
    heal: f64,
    stall: f64,
    loss: f64,
    late: f64,
    kill: f64,
}

impl Style {
    pub fn sample(seed: Seed, kills: bool) -> Style {
        let mut rng = seed.stream("adversary style");
        let mut one_of = |choices: &[f64]| *choices.choose(&mut rng).expect("there are choices");
        Style {
            burst_of_writes: one_of(&[0.3, 0.9]),
            heal: one_of(&[0.0, 0.0, 0.0, 0.3]),
            stall: one_of(&[0.0, 0.1, 0.4]),
            loss: one_of(&[0.0, 0.0, 0.0, 0.5]),
            late: one_of(&[0.0, 0.5]),
            kill: one_of(&[0.15, 0.5]) * f64::from(kills),
        }
    }
}

/// Which links a round cuts.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Cut {
    /// The links between the victim's side and the rest. The victim's side is a minority, whose size grows with
    /// `companion_share` from the victim alone (0) toward the largest minority (1).
    Victim { companion_share: f64 },
    /// Each link with probability ½.
    RandomLinks,
    /// No links.
    Heal,
}

/// The requests that the victim gets when it is isolated.
#[derive(Clone, Copy, Debug)]
pub(super) struct Burst {
    pub are_writes: bool,
    pub count: u64,
    pub key: u64,
}

/// What ends a round.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Ending {
    /// A write is acknowledged, so a leader has just committed and its followers may not know yet.
    Acknowledgement,
    /// A node takes over, and has had no time to replicate anything. No writes are sent meanwhile.
    Takeover,
    /// A node replies to a candidate. The next round catches that vote in flight, and may deliver it in a later
    /// election.
    Answer,
    /// This multiple of the failover time has elapsed.
    Time(f64),
}

/// The timing of a stall, which cuts all links for a while and then delivers their messages together.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Stall {
    /// Starts at `after` and lasts for `length`, both multiples of the failover time. Requests time out, and
    /// acknowledgements are stale when they arrive.
    Timed { after: f64, length: f64 },
    /// Lasts from one candidacy to the next, which produces rival candidates.
    AtCandidacy,
}

/// The nodes that a round kills and restarts.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Crash {
    /// The connected node that sends the round's nth message, right after sending it.
    Sender(u64),
    /// The victim, at the end of the round.
    Victim,
    /// All nodes, at the end of the round.
    All,
}

/// The plan of one round. Times are multiples of the failover time.
#[derive(Clone, Copy, Debug)]
pub(super) struct Round {
    pub number: u64,
    pub cut: Cut,
    pub burst: Burst,
    pub ending: Ending,
    pub stall: Option<Stall>,
    /// How long the round continues after the event in `ending` occurs.
    pub linger: Option<f64>,
    /// The key that is read in addition to the most recently acknowledged key.
    pub read_key: u64,
    pub has_loss: bool,
    pub has_late_messages_at_start: bool,
    pub has_late_messages_at_takeover: bool,
    pub has_late_messages_at_candidacy: bool,
    /// Whether the messages that were sent before a takeover still arrive, whatever the next round cuts.
    pub spares_earlier_messages: bool,
    pub crash: Option<Crash>,
}

impl Round {
    /// Returns round 0, which cuts nothing and waits until the cluster acknowledges a write.
    pub fn opening() -> Round {
        Round {
            number: 0,
            cut: Cut::Heal,
            burst: Burst {
                are_writes: true,
                count: 0,
                key: 0,
            },
            ending: Ending::Acknowledgement,
            stall: None,
            linger: None,
            read_key: 0,
            has_loss: false,
            has_late_messages_at_start: false,
            has_late_messages_at_takeover: false,
            has_late_messages_at_candidacy: false,
            spares_earlier_messages: false,
            crash: None,
        }
    }

    pub fn sample(seed: Seed, style: Style, number: u64) -> Round {
        let rng = &mut seed.stream(&format!("adversary round {number}"));
        let are_writes = rng.random_bool(style.burst_of_writes);
        let has_burst = are_writes || rng.random();
        let burst = Burst {
            are_writes,
            count: u64::from(has_burst) * rng.random_range(1..=BURST_MAX),
            key: SHARED_KEYS + number % (KEYS - SHARED_KEYS),
        };
        let isolation = Round {
            number,
            cut: Cut::Victim {
                companion_share: rng.random(),
            },
            burst,
            read_key: rng.random_range(0..KEYS),
            ..Round::opening()
        };
        // Round 1 measures the failover time, so it must have no other faults.
        if number == 1 {
            return isolation;
        }
        let cut = if rng.random_bool(style.heal) {
            Cut::Heal
        } else if rng.random_bool(0.1) {
            Cut::RandomLinks
        } else {
            isolation.cut
        };
        let stall = chance(rng, style.stall, |rng| {
            if rng.random() {
                return Stall::AtCandidacy;
            }
            Stall::Timed {
                after: rng.random_range(0.0..1.5),
                length: rng.random_range(0.3..1.5),
            }
        });
        // With rival candidates, end the round at the takeover. If both win, they depose each other unless they are
        // separated at once.
        let has_rivals = stall == Some(Stall::AtCandidacy) && rng.random_bool(0.8);
        let ending = match rng.random_range(0..20) {
            _ if cut != isolation.cut => Ending::Time(rng.random_range(0.0..2.0)),
            _ if has_rivals => Ending::Takeover,
            0..10 => Ending::Acknowledgement,
            10..18 => Ending::Takeover,
            18 => Ending::Answer,
            _ => Ending::Time(rng.random_range(0.0..2.0)),
        };
        let linger = match ending {
            _ if has_rivals => None,
            Ending::Acknowledgement => chance(rng, 0.3, |rng| rng.random_range(0.0..0.6)),
            // Extend the round more often after a takeover, because a new leader needs a few heartbeats to replicate
            // the entries of earlier terms.
            Ending::Takeover => chance(rng, 0.5, |rng| rng.random_range(0.0..1.0)),
            Ending::Answer | Ending::Time(_) => None,
        };
        Round {
            cut,
            ending,
            stall,
            linger,
            spares_earlier_messages: has_rivals || rng.random_bool(0.2),
            has_loss: rng.random_bool(style.loss),
            has_late_messages_at_start: rng.random_bool(style.late),
            has_late_messages_at_takeover: rng.random_bool(0.8),
            has_late_messages_at_candidacy: rng.random_bool(style.late),
            crash: chance(rng, style.kill, |rng| match rng.random_range(0..4) {
                0 => Crash::Victim,
                1 => Crash::All,
                _ => Crash::Sender(rng.random_range(1..=8)),
            }),
            ..isolation
        }
    }
}

/// Returns a sampled value with the given probability, and otherwise `None`.
fn chance<T>(
    rng: &mut ChaCha8Rng,
    probability: f64,
    sample: impl FnOnce(&mut ChaCha8Rng) -> T,
) -> Option<T> {
    rng.random_bool(probability).then(|| sample(rng))
}
