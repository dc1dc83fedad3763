//! Samples the plan for each round of the adversary's attack. The adversary is a nemesis that watches the cluster,
//! sends its own requests, and cuts network links. A plan depends only on the seed and the round number, never on what
//! happened in the run.
//!
//! The probabilities were tuned on Raft implementations with one bug each. No single setting is best for all bugs. For
//! example, healing the network between two partitions exposes some bugs but masks others. Each run therefore samples
//! its own [`Probabilities`].
//!
//! The **victim** is the node that a round isolates, usually the leader. The nodes that are not isolated are
//! **connected**. A **burst** is a series of requests to the victim. The **failover time** is the time that the
//! connected nodes take to replace an isolated leader.

use rand::RngExt;
use rand::seq::IndexedRandom;

use crate::tools::seed::{ChaCha8Rng, Seed};

/// The number of keys that all rounds share. The adversary cycles through these keys when it writes to the connected
/// nodes. With only one key, a lost write would go unnoticed, because a later or pending write could have replaced its
/// value.
pub(super) const SHARED_KEY_COUNT: u64 = 2;

/// The total number of keys: the shared keys, plus three keys for the bursts.
pub(super) const KEY_COUNT: u64 = SHARED_KEY_COUNT + 3;

/// The maximum number of requests in a burst. A burst of writes makes the victim's log longer than the logs of the
/// connected nodes.
const MAX_BURST_SIZE: u64 = 12;

/// The probabilities of the optional parts of a round. They are fixed for a whole run.
#[derive(Clone, Copy, Debug)]
pub(super) struct Probabilities {
    write_burst: f64,
    heal: f64,
    freeze: f64,
    loss: f64,
    late_delivery: f64,
    kill: f64,
    trickle: f64,
    absence: f64,
}

impl Probabilities {
    pub(super) fn sample(seed: Seed, kills_nodes: bool) -> Probabilities {
        let mut rng = seed.stream("adversary style");
        let mut choose_from =
            |choices: &[f64]| *choices.choose(&mut rng).expect("there are choices");
        Probabilities {
            write_burst: choose_from(&[0.3, 0.9]),
            heal: choose_from(&[0.0, 0.0, 0.0, 0.3]),
            freeze: choose_from(&[0.0, 0.1, 0.4]),
            loss: choose_from(&[0.0, 0.0, 0.0, 0.5]),
            late_delivery: choose_from(&[0.0, 0.5]),
            kill: choose_from(&[0.15, 0.5]) * f64::from(kills_nodes),
            trickle: choose_from(&[0.0, 0.0, 0.6]),
            absence: choose_from(&[0.0, 0.0, 0.2]),
        }
    }
}

/// The set of links that a round cuts.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Cut {
    /// The round isolates a minority that includes the victim. `minority_fraction` determines the size of that
    /// minority: 0 isolates only the victim, and a value near 1 isolates the largest possible minority.
    Victim { minority_fraction: f64 },
    /// Each link is cut with probability ½.
    RandomLinks,
    /// No links are cut.
    Heal,
}

/// The requests that are sent to the victim right after it is isolated.
#[derive(Clone, Copy, Debug)]
pub(super) struct Burst {
    pub is_write_burst: bool,
    pub count: u64,
    pub key: u64,
}

impl Burst {
    fn sample(rng: &mut ChaCha8Rng, probabilities: Probabilities, round: u64) -> Burst {
        let is_write_burst = rng.random_bool(probabilities.write_burst);
        let has_burst = is_write_burst || rng.random();
        // Skipping this draw without a burst would change the rounds that a seed produces.
        let count = rng.random_range(1..=MAX_BURST_SIZE);
        Burst {
            is_write_burst,
            count: if has_burst { count } else { 0 },
            key: SHARED_KEY_COUNT + round % (KEY_COUNT - SHARED_KEY_COUNT),
        }
    }
}

/// The event that ends a round.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum EndCondition {
    /// A client receives the acknowledgement of a write. At this moment, the leader has just committed the write, and
    /// its followers may not know that yet.
    Acknowledgement,
    /// A node takes over as leader. At this moment, the new leader has not replicated anything yet. No writes are sent
    /// while the round waits for this event.
    Takeover,
    /// A node sends its vote to a candidate. The next round intercepts the vote in flight, and may deliver it during a
    /// later election.
    VoteReply,
    /// The round has lasted for the given time, which is a multiple of the failover time.
    Time(f64),
}

impl EndCondition {
    fn sample(
        rng: &mut ChaCha8Rng,
        isolates_victim: bool,
        has_rival_candidates: bool,
    ) -> EndCondition {
        let sample_time = |rng: &mut ChaCha8Rng| EndCondition::Time(rng.random_range(0.0..2.0));
        // Moving this below the early returns would change the rounds that a seed produces.
        let choice = rng.random_range(0..20);
        if !isolates_victim {
            return sample_time(rng);
        }
        if has_rival_candidates {
            return EndCondition::Takeover;
        }
        match choice {
            0..10 => EndCondition::Acknowledgement,
            10..18 => EndCondition::Takeover,
            18 => EndCondition::VoteReply,
            _ => sample_time(rng),
        }
    }

    /// Samples how long a round continues after this condition is met.
    fn sample_delay(self, rng: &mut ChaCha8Rng) -> Option<f64> {
        match self {
            EndCondition::Acknowledgement => {
                maybe_sample(rng, 0.3, |rng| rng.random_range(0.0..0.6))
            }
            // An end delay is more likely after a takeover than after an acknowledgement, because a
            // new leader needs a few heartbeats to replicate the entries of earlier terms.
            EndCondition::Takeover => maybe_sample(rng, 0.5, |rng| rng.random_range(0.0..1.0)),
            EndCondition::VoteReply | EndCondition::Time(_) => None,
        }
    }
}

/// The timing of a freeze. A freeze holds back all messages for a while and then delivers them at once.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Freeze {
    /// `after` is the delay from the start of the round to the start of the freeze, and `length` is the freeze's
    /// duration. Both values are multiples of the failover time. Requests time out during the freeze, and
    /// acknowledgements are stale when they arrive.
    Timed { after: f64, length: f64 },
    /// The freeze lasts from the start of one election to the start of the next election. This produces two rival
    /// candidates.
    AtCandidacy,
}

impl Freeze {
    fn sample(rng: &mut ChaCha8Rng) -> Freeze {
        if rng.random() {
            return Freeze::AtCandidacy;
        }
        Freeze::Timed {
            after: rng.random_range(0.0..1.5),
            length: rng.random_range(0.3..1.5),
        }
    }
}

/// The plan for a round in which old messages trickle in to the isolated leader. Times are multiples of the failover
/// time.
#[derive(Clone, Copy, Debug)]
pub(super) struct Trickle {
    /// If set, a follower gets a read first, and the leader is deafened after this many more messages between nodes.
    pub messages_after_read: Option<u64>,
    /// How long the leader is deaf before it is isolated.
    pub deafness: f64,
    /// The time between two old messages. A lease lasts about as long as an election timeout.
    pub interval: f64,
    /// The maximum number of old messages before the ending.
    pub deliveries_max: usize,
    pub ending: TrickleEnding,
}

/// What the old leader gets once another node has taken over.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum TrickleEnding {
    /// It gets only the new leader's newest message, and then a write.
    WriteAfterNewest,
    /// It gets a read of a key that the others have just written, and then the remaining old messages.
    OldAfterRead,
}

impl Trickle {
    /// Returns `None` if the round with this number has no trickle.
    pub(super) fn sample(seed: Seed, probabilities: Probabilities, number: u64) -> Option<Trickle> {
        let rng = &mut seed.stream(&format!("adversary trickle {number}"));
        maybe_sample(rng, probabilities.trickle, |rng| {
            let keeps_lease = Trickle {
                messages_after_read: None,
                deafness: rng.random_range(0.08..0.2),
                interval: rng.random_range(0.2..0.45),
                deliveries_max: usize::MAX,
                ending: TrickleEnding::WriteAfterNewest,
            };
            if rng.random() {
                return keeps_lease;
            }
            Trickle {
                messages_after_read: Some(rng.random_range(2..=5)),
                // Some old messages must be left for the ending.
                deliveries_max: rng.random_range(1..=4),
                ending: TrickleEnding::OldAfterRead,
                ..keeps_lease
            }
        })
    }
}

/// The nodes that a round kills and restarts.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Crash {
    /// `Sender(n)` kills the node that sends the round's `n`th message. The node dies right after it sends that
    /// message. Only messages from connected nodes are counted.
    Sender(u64),
    /// The victim, at the end of the round.
    Victim,
    /// All nodes, at the end of the round.
    All,
}

impl Crash {
    fn sample(rng: &mut ChaCha8Rng) -> Crash {
        match rng.random_range(0..4) {
            0 => Crash::Victim,
            1 => Crash::All,
            _ => Crash::Sender(rng.random_range(1..=8)),
        }
    }
}

/// The plan for one round. Times are multiples of the failover time.
#[derive(Clone, Copy, Debug)]
pub(super) struct Round {
    pub number: u64,
    pub cut: Cut,
    pub burst: Burst,
    pub end_condition: EndCondition,
    pub freeze: Option<Freeze>,
    /// How long the round continues after `end_condition` is met.
    pub end_delay: Option<f64>,
    /// A key that the adversary reads, in addition to the key of the most recently acknowledged write.
    pub read_key: u64,
    /// Whether the network drops messages at random during the round.
    pub has_loss: bool,
    /// Whether the adversary delivers *late messages* at the start of the round. The adversary saves the messages that
    /// the network drops, and can deliver them late.
    pub has_late_messages_at_start: bool,
    /// Whether the adversary delivers late messages when a new leader takes over.
    pub has_late_messages_at_takeover: bool,
    /// Whether the adversary delivers late messages when a node starts an election.
    pub has_late_messages_at_candidacy: bool,
    /// Whether messages that are in flight at a takeover still arrive, even if the next round cuts their link.
    pub delivers_messages_sent_before_takeover: bool,
    pub crash: Option<Crash>,
    /// Whether a follower is isolated instead of the leader, and stays so for several elections.
    pub starts_absence: bool,
}

impl Round {
    /// Returns round 0, which cuts nothing and waits until the cluster acknowledges a write.
    pub(super) fn setup() -> Round {
        Round {
            number: 0,
            cut: Cut::Heal,
            burst: Burst {
                is_write_burst: true,
                count: 0,
                key: 0,
            },
            end_condition: EndCondition::Acknowledgement,
            freeze: None,
            end_delay: None,
            read_key: 0,
            has_loss: false,
            has_late_messages_at_start: false,
            has_late_messages_at_takeover: false,
            has_late_messages_at_candidacy: false,
            delivers_messages_sent_before_takeover: false,
            crash: None,
            starts_absence: false,
        }
    }

    pub(super) fn is_setup(&self) -> bool {
        self.number == 0
    }

    /// Returns whether an event of an election ends the round.
    pub(super) fn ends_with_election(&self) -> bool {
        matches!(
            self.end_condition,
            EndCondition::Takeover | EndCondition::VoteReply
        )
    }

    /// Removes every fault that would disturb a [`Trickle`] or an absence. Such a round ends a while after a write is
    /// acknowledged.
    pub(super) fn undisturbed(self) -> Round {
        Round {
            number: self.number,
            cut: Cut::Victim {
                minority_fraction: 0.0,
            },
            burst: self.burst,
            read_key: self.read_key,
            end_delay: Some(0.3),
            ..Round::setup()
        }
    }

    pub(super) fn sample(seed: Seed, probabilities: Probabilities, number: u64) -> Round {
        let rng = &mut seed.stream(&format!("adversary round {number}"));
        let burst = Burst::sample(rng, probabilities, number);
        let base_round = Round {
            number,
            cut: Cut::Victim {
                minority_fraction: rng.random(),
            },
            burst,
            read_key: rng.random_range(0..KEY_COUNT),
            ..Round::setup()
        };
        // Round 1 measures the failover time, so its only fault is the isolation of the victim.
        if number == 1 {
            return base_round;
        }
        let cut = if rng.random_bool(probabilities.heal) {
            Cut::Heal
        } else if rng.random_bool(0.1) {
            Cut::RandomLinks
        } else {
            base_round.cut
        };
        let freeze = maybe_sample(rng, probabilities.freeze, Freeze::sample);
        // If there are rival candidates, end the round as soon as one of them takes over. The next round then separates
        // them immediately. If a bug lets both candidates win, the separation keeps each leader from deposing the
        // other.
        let has_rival_candidates = freeze == Some(Freeze::AtCandidacy) && rng.random_bool(0.8);
        let isolates_victim = cut == base_round.cut;
        let end_condition = EndCondition::sample(rng, isolates_victim, has_rival_candidates);
        let end_delay = if has_rival_candidates {
            None
        } else {
            end_condition.sample_delay(rng)
        };
        Round {
            cut,
            end_condition,
            freeze,
            end_delay,
            delivers_messages_sent_before_takeover: has_rival_candidates || rng.random_bool(0.2),
            has_loss: rng.random_bool(probabilities.loss),
            has_late_messages_at_start: rng.random_bool(probabilities.late_delivery),
            has_late_messages_at_takeover: rng.random_bool(0.8),
            has_late_messages_at_candidacy: rng.random_bool(probabilities.late_delivery),
            crash: maybe_sample(rng, probabilities.kill, Crash::sample),
            starts_absence: rng.random_bool(probabilities.absence),
            ..base_round
        }
    }
}

/// With the given probability, calls `sample` and returns its result. Otherwise returns `None`.
fn maybe_sample<T>(
    rng: &mut ChaCha8Rng,
    probability: f64,
    sample: impl FnOnce(&mut ChaCha8Rng) -> T,
) -> Option<T> {
    rng.random_bool(probability).then(|| sample(rng))
}
