//! Plays a round in which old messages *trickle* in to the isolated leader, one at a time.
//!
//! ```text
//! settle ─► read ─► deafen ─► isolate ─► trickle … ─► takeover ─► ending
//! ```
//!
//! The leader first stops hearing its peers, while they still hear it. Their replies are held, and so are their retries
//! of a read that they had just forwarded. Once the leader is isolated, each old reply makes it believe that it still
//! has a quorum. The [ending](TrickleEnding) then exploits that belief.

use std::ops::Range;
use std::time::Duration;

use rand::seq::{IndexedRandom, SliceRandom};

use super::clients::Access;
use super::{Attack, Task};
use crate::cluster::nemesis::FaultContext;
use crate::cluster::nemesis::adversary::Move;
use crate::cluster::nemesis::adversary::round::{Trickle, TrickleEnding};
use crate::cluster::nemesis::partition::Blocked;
use crate::cluster::net::{DroppedMessage, EndpointId};
use crate::tools::text::counted;

/// How long the whole cluster is connected first, as a multiple of the failover time. Every node must know the leader.
const SETTLE_FACTOR: f64 = 0.6;

/// The leader is deafened at the latest after this multiple of the failover time, even if the read causes no messages.
const READ_TIMEOUT_FACTOR: f64 = 0.2;

/// Messages count as old if they were held within this multiple of the failover time after the leader was deafened. A
/// later one may tell the leader about an election.
const OLD_FACTOR: f64 = 0.45;

/// The time from a takeover to the `WriteAfterNewest` ending, in multiples of the failover time.
const WRITE_DELAY_FACTORS: Range<f64> = 0.01..0.15;

/// The time between two steps of an ending. It lets the node handle each message separately.
const GAP: Duration = Duration::from_millis(2);

/// The maximum number of old messages in an ending.
const LAST_MESSAGES_MAX: usize = 16;

/// A scheduled step of the round.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Step {
    Read,
    Deafen,
    Isolate,
    /// Delivers the oldest held message. The field is the number of earlier deliveries.
    DeliverOldest(usize),
    DeliverNewestAndWrite,
    DeliverTheRest,
}

/// The progress of a round with a trickle.
#[derive(Clone, Copy, Debug)]
pub(super) struct TrickleState {
    plan: Trickle,
    /// The number of messages that may still follow the read before the leader is deafened.
    messages_left: Option<u64>,
    /// The period in which the old messages were held, once it has begun.
    old_period: Option<Period>,
    has_ended: bool,
}

/// The time from `start` up to, but not including, `end`.
#[derive(Clone, Copy, Debug)]
struct Period {
    start: Duration,
    end: Duration,
}

/// Selects old messages by their direction, as seen from the victim.
#[derive(Clone, Copy, PartialEq)]
enum Direction {
    Incoming,
    Both,
}

impl Attack {
    pub(super) fn start_trickle(&mut self, plan: Trickle, cx: &mut FaultContext<'_>) {
        self.trickle = Some(TrickleState {
            plan,
            messages_left: None,
            old_period: None,
            has_ended: false,
        });
        self.awaits_end_condition = false;
        self.isolated_nodes.clear();
        self.set_loss(false, cx);
        self.heal_partition(cx);
        self.record_description("heal", "Healed the network.".to_owned());
        self.schedule_step(self.failover_multiple(SETTLE_FACTOR), Step::Read);
    }

    /// Observes a message between two nodes. `is_candidacy` says whether it seems to start an election.
    pub(super) fn update_trickle(&mut self, is_candidacy: bool) {
        let Some(state) = &mut self.trickle else {
            return;
        };
        if is_candidacy && let Some(period) = &mut state.old_period {
            period.end = self.now.min(period.end);
        }
        state.messages_left = state.messages_left.and_then(|left| left.checked_sub(1));
        if state.messages_left == Some(0) {
            self.schedule_step(Duration::ZERO, Step::Deafen);
        }
    }

    /// Called when the event that triggers `ending` has happened. Starts that ending if the round's
    /// plan calls for it.
    pub(super) fn end_trickle_if(&mut self, ending: TrickleEnding) {
        let Some(state) = &mut self.trickle else {
            return;
        };
        let is_due = state.plan.ending == ending && state.old_period.is_some() && !state.has_ended;
        if !is_due {
            return;
        }
        state.has_ended = true;
        match ending {
            TrickleEnding::WriteAfterNewest => {
                let delay = self.random_failover_multiple(WRITE_DELAY_FACTORS);
                self.schedule_step(delay, Step::DeliverNewestAndWrite);
            }
            TrickleEnding::OldAfterRead => self.schedule_step(GAP, Step::DeliverTheRest),
        }
    }

    pub(super) fn run_trickle_step(&mut self, step: Step, cx: &mut FaultContext<'_>) {
        let Some(state) = self.trickle else {
            return;
        };
        match step {
            Step::Read => self.read_at_follower(state.plan, cx),
            Step::Deafen if state.old_period.is_none() => self.deafen(state, cx),
            Step::Deafen => {}
            Step::Isolate => self.apply_cut(cx),
            Step::DeliverOldest(count) => {
                if !state.has_ended && count < state.plan.deliveries_max {
                    self.deliver_oldest(cx);
                    let interval = self.failover_multiple(state.plan.interval);
                    self.schedule_step(interval, Step::DeliverOldest(count + 1));
                }
            }
            Step::DeliverNewestAndWrite => self.deliver_newest_and_write(cx),
            Step::DeliverTheRest => self.deliver_the_rest(cx),
        }
    }

    fn schedule_step(&mut self, delay: Duration, step: Step) {
        let round = self.round.number;
        self.schedule(delay, Task::Trickle { round, step });
    }

    fn read_at_follower(&mut self, plan: Trickle, cx: &FaultContext<'_>) {
        self.choose_isolated_nodes(cx);
        let Some(messages) = plan.messages_after_read else {
            return self.schedule_step(Duration::ZERO, Step::Deafen);
        };
        let followers = self.connected_nodes(cx);
        let follower = *followers
            .choose(&mut self.rng)
            .expect("only a minority is isolated");
        let read = Access::Read(self.round.read_key);
        self.schedule_request(Duration::ZERO, Move::TrickleRead, follower, read);
        if let Some(state) = &mut self.trickle {
            state.messages_left = Some(messages);
        }
        self.schedule_step(self.failover_multiple(READ_TIMEOUT_FACTOR), Step::Deafen);
    }

    /// Keeps the isolated nodes from hearing the others, which still hear them.
    fn deafen(&mut self, state: TrickleState, cx: &mut FaultContext<'_>) {
        let old_period = Period {
            start: self.now,
            end: self.now + self.failover_multiple(OLD_FACTOR),
        };
        self.trickle = Some(TrickleState {
            old_period: Some(old_period),
            ..state
        });
        let others = self.connected_nodes(cx);
        let blocked: Blocked = self
            .isolated_nodes
            .iter()
            .map(|node| (*node, others.iter().copied().collect()))
            .collect();
        self.set_partition(&blocked, cx);
        self.round_start = self.now;
        self.awaits_end_condition = true;
        self.candidate = None;
        self.new_leader = None;
        self.schedule_step(self.failover_multiple(state.plan.deafness), Step::Isolate);
        self.schedule_step(
            self.failover_multiple(state.plan.interval),
            Step::DeliverOldest(0),
        );
        self.schedule_timeout();
        self.schedule_fallback_probe();
    }

    /// Returns the IDs of the held messages that satisfy `is_wanted`, oldest first.
    fn held(&self, cx: &FaultContext<'_>, is_wanted: impl Fn(&DroppedMessage) -> bool) -> Vec<u64> {
        let mut faults = cx.faults.borrow_mut();
        let wanted = faults.dropped().iter().filter(|held| is_wanted(held));
        wanted.map(|held| held.message.id).collect()
    }

    /// Returns the IDs of the victim's old messages, oldest first.
    fn old_messages(&self, cx: &FaultContext<'_>, direction: Direction) -> Vec<u64> {
        let Some(period) = self.trickle.and_then(|state| state.old_period) else {
            return Vec::new();
        };
        let Some(victim) = self.victim() else {
            return Vec::new();
        };
        let start = cx.faults.borrow().network_time(period.start);
        let end = cx.faults.borrow().network_time(period.end);
        self.held(cx, |DroppedMessage { at, message }| {
            let is_incoming = message.dest == victim;
            let is_wanted_outgoing = direction == Direction::Both && message.src == victim;
            (start..end).contains(at) && (is_incoming || is_wanted_outgoing)
        })
    }

    fn victim(&self) -> Option<EndpointId> {
        self.isolated_nodes
            .first()
            .copied()
            .map(EndpointId::of_node)
    }

    /// Delivers held messages in the given order, one at a time.
    fn deliver(&self, ids: &[u64], cx: &FaultContext<'_>) {
        let mut faults = cx.faults.borrow_mut();
        let now = faults.network_time(self.now);
        faults.dropped().deliver_late(|held| {
            let position = ids.iter().position(|id| *id == held.message.id)?;
            Some(now + GAP * position as u32)
        });
    }

    fn deliver_oldest(&mut self, cx: &FaultContext<'_>) {
        if let Some(id) = self.old_messages(cx, Direction::Incoming).first() {
            self.deliver(&[*id], cx);
            let text = format!(
                "Delivered one old message to the isolated {}.",
                cx.nodes[self.isolated_nodes[0]]
            );
            self.record_description("late-messages", text);
        }
    }

    fn deliver_newest_and_write(&mut self, cx: &FaultContext<'_>) {
        let (Some(leader), Some(victim)) = (self.new_leader, self.victim()) else {
            return;
        };
        let leader_id = EndpointId::of_node(leader);
        let held = self.held(cx, |held| {
            held.message.src == leader_id && held.message.dest == victim
        });
        self.deliver(&Vec::from_iter(held.last().copied()), cx);
        let write = Access::Write(self.round.burst.key);
        self.schedule_request(GAP, Move::Burst(0), victim.index(), write);
        let text = format!(
            "Delivered the newest message from {} to the isolated {}, and then a write.",
            cx.nodes[leader],
            cx.nodes[victim.index()]
        );
        self.record_description("late-messages", text);
    }

    fn deliver_the_rest(&mut self, cx: &FaultContext<'_>) {
        let mut ids = self.old_messages(cx, Direction::Both);
        ids.shuffle(&mut self.rng);
        ids.truncate(LAST_MESSAGES_MAX);
        self.deliver(&ids, cx);
        if let Some(victim) = self.isolated_nodes.first()
            && !ids.is_empty()
        {
            let messages = counted(ids.len(), "old message");
            let text = format!(
                "Delivered {messages} to and from the isolated {}, one at a time.",
                cx.nodes[*victim]
            );
            self.record_description("late-messages", text);
        }
    }
}
