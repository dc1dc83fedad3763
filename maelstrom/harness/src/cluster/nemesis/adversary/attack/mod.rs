//! The state machine of the adversary, a nemesis that watches the cluster and attacks it in rounds. In a typical round,
//! the adversary isolates the apparent leader (the **victim**) and waits until the other nodes have failed over. Round
//! 0 is the **setup round**. It injects no faults, and waits until the cluster acknowledges a write.
//!
//! Nodes that are not isolated are **connected**. The **failover time** is the time that the connected nodes take to
//! replace an isolated leader. A **move** is one action in a round. **Shrinking** minimizes a failing run by removing
//! moves. Each round has an **end condition**, such as an acknowledged write or the election of a new leader.
//!
//! The adversary sends its own client requests. A **burst** is a quick series of requests to the victim. A **probe** is
//! one write and up to two reads, all sent to a connected node.
//!
//! The adversary also delays messages between nodes. During a **freeze**, the network holds back every such message. A
//! **late message** is a dropped message that the adversary saves and delivers later.

mod absence;
mod clients;
mod freeze;
mod network;
mod trickle;

use std::ops::Range;
use std::time::Duration;

use rand::RngExt;

use super::agenda::Agenda;
use super::interface::{description, format_node_names};
use super::round::{Crash, Cut, EndCondition, Probabilities, Round, Trickle, TrickleEnding};
use super::traffic::{Observation, TrafficAnalyzer};
use super::{Adversary, Attacker, Move, MoveId, Moves, Request};
use crate::cluster::nemesis::partition::Blocked;
use crate::cluster::nemesis::{FaultContext, FaultRecord, Loss, kill_and_restart};
use crate::cluster::net::{FaultId, Message};
use crate::tools::seed::{ChaCha8Rng, Seed};

/// The failover time to assume before the real value has been measured. It is also used if the cluster never fails
/// over.
const DEFAULT_FAILOVER_TIME: Duration = Duration::from_millis(700);

/// The lower bound on the measured failover time. The delays between the adversary's requests scale with the failover
/// time. Without this bound, the adversary would flood a fast cluster with requests.
const MIN_FAILOVER_TIME: Duration = Duration::from_millis(100);

/// How long the adversary waits for the first acknowledged write, and later for the first failover. The timeout is long
/// because election timeouts of 2 to 4 seconds are common, and a split vote makes an election take twice as long.
const INITIAL_TIMEOUT: Duration = Duration::from_secs(10);

/// A round times out if its end condition is not met within this multiple of the failover time. The first rounds use
/// `INITIAL_TIMEOUT` instead.
const ROUND_TIMEOUT_FACTOR: f64 = 3.0;

/// A scheduled task of the attack. A `usize` field is a node's index. A task with a `round` number
/// is ignored once that round is over.
#[derive(Clone, Copy, Debug)]
enum Task {
    StartAttack,
    /// Starts a freeze that lasts at most `length_factor` times the failover time.
    StartFreeze {
        round: u64,
        length_factor: f64,
    },
    EndFreeze {
        round: u64,
    },
    /// Times out the round if its end condition has not been met.
    TimeOut {
        round: u64,
    },
    EndRound {
        round: u64,
    },
    /// Sends a probe, unless `ProbeState::generation` has changed since the task was scheduled.
    Probe {
        generation: u64,
    },
    Send(Request),
    /// Handles the start of an election by the given node.
    CandidacySeen(usize),
    /// Handles a takeover, in which `node` becomes the leader. `first_id` is the ID of the first
    /// message that it sent as leader.
    TakeoverSeen {
        node: usize,
        first_id: u64,
    },
    /// Handles the acknowledgement of a write request.
    Acknowledged(Request),
    /// Kills the given node and restarts it immediately.
    Crash(usize),
    /// Lets the connected nodes hear a muted leader again.
    Unmute,
    /// Takes a step of the trickle in a round.
    Trickle {
        round: u64,
        step: trickle::Step,
    },
}

impl Task {
    /// Returns the number of the round in which the task must run, or `None` if any round will do.
    fn round(self) -> Option<u64> {
        match self {
            Task::StartFreeze { round, .. }
            | Task::EndFreeze { round }
            | Task::TimeOut { round }
            | Task::EndRound { round }
            | Task::Trickle { round, .. } => Some(round),
            _ => None,
        }
    }
}

/// The state of an adversary from the time it starts until it stops.
pub(crate) struct Attack {
    /// The seed for sampling the plan of each round.
    seed: Seed,
    /// The seed for choosing targets and delays. It is separate from `seed`, so that shrinking can vary these choices
    /// without changing any round's plan.
    choice_seed: Seed,
    rng: ChaCha8Rng,
    probabilities: Probabilities,
    moves: Moves,
    traffic: TrafficAnalyzer,
    agenda: Agenda<Task>,
    now: Duration,
    /// The failover time, once it is known. The adversary's delays scale with this time, so that the attack works
    /// equally well on slow and fast clusters.
    failover_time: Option<Duration>,
    /// Whether the cluster has ever replaced an isolated leader.
    has_failed_over: bool,
    /// The time since which the round has been held, because the connected nodes acknowledged no write in time.
    held_since: Option<Duration>,
    trickle: Option<trickle::TrickleState>,
    /// The number of elections that an absent follower has yet to miss.
    elections_left: u32,
    is_leader_muted: bool,
    round: Round,
    round_start: Duration,
    /// Whether the round is still waiting for its end condition.
    awaits_end_condition: bool,
    freeze: freeze::FreezeState,
    /// The number of messages that connected nodes have sent in this round.
    sent_count: u64,
    /// The isolated nodes, starting with the victim.
    isolated_nodes: Vec<usize>,
    /// The connected node that most recently broadcast a message, such as a heartbeat, in this round.
    last_broadcaster: Option<usize>,
    /// The connected node that most recently started an election in this round.
    candidate: Option<usize>,
    /// The node that most recently took over as leader in this round.
    new_leader: Option<usize>,
    /// The links that the round cuts.
    blocked_links: Blocked,
    partition: Option<FaultId>,
    loss: Option<Loss>,
    probes: clients::ProbeState,
    /// The history entries that the current task has produced so far.
    records: Vec<FaultRecord>,
    /// The requests that the test runner has not collected yet.
    requests: Vec<Request>,
}

impl Attack {
    pub(crate) fn new(
        adversary: Adversary,
        [seed, choice_seed]: [Seed; 2],
        moves: Moves,
        now: Duration,
    ) -> Attack {
        let mut attack = Attack {
            seed,
            choice_seed,
            rng: choice_seed.stream("adversary dice"),
            probabilities: Probabilities::sample(seed, adversary.kills_nodes),
            moves,
            traffic: TrafficAnalyzer::default(),
            agenda: Agenda::new(),
            now,
            failover_time: None,
            has_failed_over: false,
            held_since: None,
            trickle: None,
            elections_left: 0,
            is_leader_muted: false,
            round: Round::setup(),
            round_start: now,
            awaits_end_condition: true,
            freeze: freeze::FreezeState::Inactive,
            sent_count: 0,
            isolated_nodes: Vec::new(),
            last_broadcaster: None,
            candidate: None,
            new_leader: None,
            blocked_links: Blocked::new(),
            partition: None,
            loss: None,
            probes: clients::ProbeState::default(),
            records: Vec::new(),
            requests: Vec::new(),
        };
        attack.schedule(Duration::ZERO, Task::StartAttack);
        attack
    }

    fn run_task(&mut self, task: Task, cx: &mut FaultContext<'_>) {
        if task.round().is_some_and(|round| round != self.round.number) {
            return;
        }
        match task {
            Task::StartAttack => self.start_setup_round(),
            Task::StartFreeze { length_factor, .. } => self.start_freeze(length_factor, cx),
            Task::EndFreeze { .. } => self.end_freeze(cx),
            Task::TimeOut { .. } => {
                if self.awaits_end_condition {
                    self.on_timeout(cx);
                }
            }
            Task::EndRound { .. } => self.start_next_round(cx),
            Task::Probe { generation } => self.send_probe(generation, cx),
            Task::Send(request) => self.requests.push(request),
            Task::CandidacySeen(node) => {
                if self.try_move(Move::LateAtCandidacy) {
                    self.deliver_messages_to(node, cx);
                }
            }
            Task::TakeoverSeen { node, first_id } => self.on_takeover(node, first_id, cx),
            Task::Acknowledged(request) => self.on_acknowledgement(request, cx),
            Task::Crash(node) => self.crash_nodes(&[node], "right after it sent a message", cx),
            Task::Unmute => self.unmute_leader(cx),
            Task::Trickle { step, .. } => self.run_trickle_step(step, cx),
        }
    }

    fn start_setup_round(&mut self) {
        // `Move::Round` stands for the round itself, so this call records that the round has started.
        self.try_move(Move::Round);
        self.schedule_fallback_probe();
        self.schedule(INITIAL_TIMEOUT, Task::TimeOut { round: 0 });
    }

    fn start_next_round(&mut self, cx: &mut FaultContext<'_>) {
        self.end_freeze(cx);
        self.crash_nodes_at_round_end(cx);
        self.traffic.stop_learning();
        let Some(number) = self.moves.next_kept_round(self.round.number) else {
            self.records = self.end(cx);
            return;
        };
        self.reset_for_round(number);
        if self.start_absence_round(cx) {
            return;
        }
        let trickle = Trickle::sample(self.seed, self.probabilities, number);
        if let Some(plan) = trickle
            && self.has_failed_over
            && self.try_move(Move::Trickle)
        {
            self.round = self.round.undisturbed();
            return self.start_trickle(plan, cx);
        }
        self.start_ordinary_round(cx);
    }

    /// Samples the plan of round `number`, and clears what the previous round has observed.
    fn reset_for_round(&mut self, number: u64) {
        self.round = Round::sample(self.seed, self.probabilities, number);
        self.rng = self.choice_seed.stream(&format!("adversary dice {number}"));
        self.try_move(Move::Round);
        self.probes.stop();
        self.sent_count = 0;
        self.awaits_end_condition = true;
        self.candidate = None;
        self.new_leader = None;
        self.held_since = None;
        self.trickle = None;
        self.is_leader_muted = false;
    }

    fn start_ordinary_round(&mut self, cx: &mut FaultContext<'_>) {
        self.choose_isolated_nodes(cx);
        self.send_burst(cx);
        self.round_start = self.now;
        self.apply_cut(cx);
        self.plan_freeze();
        let has_loss = self.round.has_loss && self.try_move(Move::Loss);
        self.set_loss(has_loss, cx);
        if self.round.has_late_messages_at_start && self.try_move(Move::LateAtStart) {
            self.deliver_recent_messages(cx);
        }
        self.schedule_timeout_and_probes();
    }

    fn schedule_timeout(&mut self) {
        let round = self.round.number;
        self.schedule(self.round_timeout(), Task::TimeOut { round });
    }

    fn round_timeout(&self) -> Duration {
        if let EndCondition::Time(factor) = self.round.end_condition {
            return self.failover_multiple(factor);
        }
        let awaits_first_failover = self.round.end_condition == EndCondition::Acknowledgement
            && self.failover_time.is_none();
        if awaits_first_failover {
            INITIAL_TIMEOUT
        } else if self.round.freeze.is_some() {
            self.failover_multiple(ROUND_TIMEOUT_FACTOR + freeze::MAX_FREEZE_FACTOR)
        } else {
            self.failover_multiple(ROUND_TIMEOUT_FACTOR)
        }
    }

    fn schedule_timeout_and_probes(&mut self) {
        self.schedule_timeout();
        if self.round.ends_with_election() {
            return;
        }
        if self.try_move(Move::EarlyWrites) {
            self.start_probing();
        } else {
            self.schedule_fallback_probe();
        }
    }

    fn on_timeout(&mut self, cx: &mut FaultContext<'_>) {
        // The next round would hide a deadlock of the connected majority.
        let is_majority_connected = matches!(self.round.cut, Cut::Victim { .. });
        let is_late = !matches!(self.round.end_condition, EndCondition::Time(_));
        if self.has_failed_over && is_majority_connected && is_late && self.try_move(Move::Hold) {
            return self.hold(cx);
        }
        // If no write was acknowledged and the failover time is still unknown, assume that the cluster never fails
        // over. Set the default failover time, so that later rounds do not wait for the long `INITIAL_TIMEOUT`.
        if !self.round.is_setup() && self.round.end_condition == EndCondition::Acknowledgement {
            self.failover_time.get_or_insert(DEFAULT_FAILOVER_TIME);
        }
        self.start_next_round(cx);
    }

    /// Keeps the round's partition, and no other fault, until the connected nodes acknowledge a write.
    fn hold(&mut self, cx: &mut FaultContext<'_>) {
        self.end_freeze(cx);
        self.freeze = freeze::FreezeState::Inactive;
        self.set_loss(false, cx);
        self.unmute_leader(cx);
        self.round = Round {
            number: self.round.number,
            cut: self.round.cut,
            ..Round::setup()
        };
        self.held_since = Some(self.now);
        let connected_nodes = format_node_names(&self.connected_nodes(cx), cx);
        let text =
            format!("Held the partition, because {connected_nodes} had acknowledged no write.");
        self.record_description("hold", text);
        self.start_probing();
    }

    /// Called when the connected `node` makes a broadcast.
    fn on_broadcast(&mut self, node: usize, observation: Observation) {
        let is_first_broadcast = self.last_broadcaster.is_none();
        self.last_broadcaster = Some(node);
        // In the setup round, the first broadcast suggests that the cluster has a leader or is
        // electing one.
        if is_first_broadcast && self.round.is_setup() {
            self.start_probing();
        }
        match observation {
            Observation::Candidacy => {
                self.candidate = Some(node);
                self.update_freeze_on_election();
                if self.is_leader_muted {
                    self.schedule(Duration::ZERO, Task::Unmute);
                }
            }
            // Ignore a repeated takeover by the same node. It may be a false alarm, because a
            // leader's replies to several late messages can look like a new election.
            Observation::Takeover(first_id) if self.new_leader != Some(node) => {
                self.new_leader = Some(node);
                self.schedule(Duration::ZERO, Task::TakeoverSeen { node, first_id });
            }
            _ => {}
        }
    }

    /// Called when `node` takes over as leader. `first_id` is the ID of the first message that the node sent as leader.
    fn on_takeover(&mut self, node: usize, first_id: u64, cx: &mut FaultContext<'_>) {
        self.record_description("takeover", format!("{} took over.", cx.nodes[node]));
        if self.round.has_late_messages_at_takeover && self.try_move(Move::LateAtTakeover) {
            self.deliver_messages_involving(node, cx);
        }
        self.measure_failover();
        self.end_trickle_if(TrickleEnding::WriteAfterNewest);
        if self.round.delivers_messages_sent_before_takeover {
            // Keep the next round's partition from dropping the messages that were sent before the takeover.
            cx.faults.borrow_mut().protect_messages_before(first_id);
        }
        if self.round.ends_with_election() {
            self.schedule_round_end();
        } else if self.awaits_end_condition {
            self.start_probing();
        }
    }

    /// Measures the failover time, right after a failover. The measurement runs from the start of the round, when the
    /// victim was isolated. Does nothing if the failover time is already known, if the round has a freeze, or if the
    /// round isolates no victim.
    fn measure_failover(&mut self) {
        if matches!(self.round.cut, Cut::Victim { .. }) && self.round.freeze.is_none() {
            self.has_failed_over = true;
            let elapsed = self.now - self.round_start;
            self.failover_time
                .get_or_insert(elapsed.max(MIN_FAILOVER_TIME));
        }
    }

    /// Schedules the end of the round, either immediately or after a short delay. Called when the round's end condition
    /// is met.
    fn schedule_round_end(&mut self) {
        if !std::mem::take(&mut self.awaits_end_condition) {
            return;
        }
        self.probes.stop();
        let end_delay = if let Some(end_delay) = self.round.end_delay
            && self.try_move(Move::EndDelay)
        {
            end_delay
        } else {
            0.0
        };
        let delay = self.failover_multiple(end_delay);
        let round = self.round.number;
        self.schedule(delay, Task::EndRound { round });
    }

    fn crash_nodes_at_round_end(&mut self, cx: &mut FaultContext<'_>) {
        let nodes = match self.round.crash {
            Some(Crash::All) => (0..cx.nodes.len()).collect(),
            Some(Crash::Victim) => Vec::from_iter(self.isolated_nodes.first().copied()),
            Some(Crash::Sender(_)) | None => Vec::new(),
        };
        if !nodes.is_empty() && self.try_move(Move::Kill) {
            self.crash_nodes(&nodes, "at the end of the round", cx);
        }
    }

    fn crash_nodes(&mut self, nodes: &[usize], occasion: &str, cx: &mut FaultContext<'_>) {
        let text = format!(
            "Killed and restarted {} {occasion}.",
            format_node_names(nodes, cx)
        );
        self.record_description("crash", text);
        for &node in nodes {
            self.records.extend(kill_and_restart(node, cx));
        }
    }

    /// Records that the adversary makes this move in the current round, and returns true. If shrinking has removed the
    /// move, returns false instead, and the caller must skip the move.
    fn try_move(&mut self, kind: Move) -> bool {
        self.moves.try_record(self.move_id(kind), self.now)
    }

    fn move_id(&self, kind: Move) -> MoveId {
        MoveId::new(self.round.number, kind)
    }

    fn schedule(&mut self, delay: Duration, task: Task) {
        self.agenda.add(self.now + delay, task);
    }

    /// Returns `factor` times the failover time.
    fn failover_multiple(&self, factor: f64) -> Duration {
        self.failover_time
            .unwrap_or(DEFAULT_FAILOVER_TIME)
            .mul_f64(factor)
    }

    /// Returns the failover time multiplied by a random factor from `factors`.
    fn random_failover_multiple(&mut self, factors: Range<f64>) -> Duration {
        let factor = self.rng.random_range(factors);
        self.failover_multiple(factor)
    }

    /// Adds a sentence to the history. The sentence describes what the adversary did or observed.
    fn record_description(&mut self, kind: &'static str, sentence: String) {
        self.records.push(description(kind, sentence));
    }
}

impl Attacker for Attack {
    fn on_message_sent(&mut self, now: Duration, message: &Message) {
        self.now = now;
        let from = message.src.index();
        let observation = self.traffic.observe(now, message);
        if observation == Observation::Candidacy && self.round.has_late_messages_at_candidacy {
            self.schedule(Duration::ZERO, Task::CandidacySeen(from));
        }
        self.update_trickle(observation == Observation::Candidacy);
        if self.isolated_nodes.contains(&from) {
            return;
        }
        self.sent_count += 1;
        // `Crash::Sender(n)` kills the node that sends the round's `n`th message.
        if self.round.crash == Some(Crash::Sender(self.sent_count)) && self.try_move(Move::Kill) {
            self.schedule(Duration::ZERO, Task::Crash(from));
        }
        if self.round.end_condition == EndCondition::VoteReply
            && self.candidate == Some(message.dest.index())
        {
            self.schedule_round_end();
        }
        if observation != Observation::NoBroadcast {
            self.on_broadcast(from, observation);
        }
    }

    fn on_write_acknowledged(&mut self, now: Duration, request: Request) {
        self.now = now;
        self.schedule(Duration::ZERO, Task::Acknowledged(request));
    }

    fn next_at(&self) -> Option<Duration> {
        self.agenda.next_at()
    }

    fn run_next_task(&mut self, now: Duration, cx: &mut FaultContext<'_>) -> Vec<FaultRecord> {
        self.now = now;
        if let Some(task) = self.agenda.pop() {
            self.run_task(task, cx);
        }
        std::mem::take(&mut self.records)
    }

    fn take_requests(&mut self) -> Vec<Request> {
        std::mem::take(&mut self.requests)
    }

    fn take_held_partition(&mut self) -> Option<FaultId> {
        self.partition.take_if(|_| self.held_since.is_some())
    }

    fn end(&mut self, cx: &mut FaultContext<'_>) -> Vec<FaultRecord> {
        self.end_freeze(cx);
        self.heal_partition(cx);
        self.set_loss(false, cx);
        self.agenda.clear();
        std::mem::take(&mut self.records)
    }

    fn moves(&mut self) -> &mut Moves {
        &mut self.moves
    }
}
