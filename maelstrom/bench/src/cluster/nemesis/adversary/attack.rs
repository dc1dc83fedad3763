//! The adversary's state machine, which observes messages and acknowledgements and plays one round after another.

mod clients;
mod network;
mod stall;

use std::collections::BTreeMap;
use std::time::Duration;

use rand::RngExt;

use super::round::{Crash, Cut, Ending, Round, Style};
use super::traffic::{Sign, Traffic};
use super::{Adversary, Move, MoveId, Moves};
use crate::edn::Value;
use crate::nemesis::partition::Blocked;
use crate::nemesis::{FaultContext, FaultRecord, Loss, crash};
use crate::net::{FaultId, Message};
use crate::seed::{ChaCha8Rng, Seed};

/// The failover time that is assumed until one has been measured, or if the cluster needs no failover.
const FAILOVER_ASSUMED: Duration = Duration::from_millis(700);

/// The minimum failover time. With a lower value, the rounds of a fast cluster would be filled with requests and leave
/// time for nothing else.
const FAILOVER_MIN: Duration = Duration::from_millis(100);

/// How long the first acknowledgement and the first failover may take. Election timeouts of 2 to 4 s are common, and a
/// split vote doubles them.
const FIRST_WAIT: Duration = Duration::from_secs(10);

/// How long a later round waits for the event that ends it, as a multiple of the failover time.
const ROUND_MAX: f64 = 3.0;

/// A request for the runner to send.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Request {
    pub node: usize,
    /// The key, counted from 0.
    pub key: u64,
    /// Whether the request is a write of a new value rather than a read.
    pub is_write: bool,
    /// Whether the node is isolated, in which case no reply is expected.
    pub is_isolated: bool,
    pub cause: MoveId,
}

/// A scheduled task of the attack.
#[derive(Clone, Copy, Debug)]
enum Task {
    Open,
    /// Starts the given round's stall, which lasts at most the given multiple of the failover time.
    Stall(u64, f64),
    /// Ends the given round's stall.
    EndStall(u64),
    /// Times out the given round if the event that ends it has not occurred.
    TimeOut(u64),
    /// Ends the given round.
    EndRound(u64),
    /// Writes and reads on the connected side, if the given series of polls is still current.
    Poll(u64),
    Send(Request),
    CandidacySeen(usize),
    /// Handles a node's takeover, which began with the given message ID.
    TakeoverSeen(usize, u64),
    Acknowledged(Request),
    Crash(usize),
}

/// One attack, from the start of the adversary to its end.
pub(crate) struct Attack {
    seed: Seed,
    /// The seed for targets and times. In a shrunk run, it may differ from the seed of the rounds.
    choice_seed: Seed,
    rng: ChaCha8Rng,
    style: Style,
    pub moves: Moves,
    traffic: Traffic,
    tasks: BTreeMap<(Duration, u64), Task>,
    task_count: u64,
    now: Duration,
    /// The failover time, once it is known. All delays scale with it, so that the attack works equally on slow and fast
    /// clusters.
    failover: Option<Duration>,
    round: Round,
    round_began: Duration,
    /// Whether the round is still waiting for the event that ends it.
    is_waiting: bool,
    stall: stall::Progress,
    /// The number of messages that connected nodes have sent in this round.
    sent_count: u64,
    /// The isolated nodes, starting with the victim.
    isolated: Vec<usize>,
    /// The connected node that broadcast last in this round.
    last_broadcaster: Option<usize>,
    /// The connected node that campaigned last in this round.
    candidate: Option<usize>,
    /// The node that took over last in this round.
    new_leader: Option<usize>,
    /// The links that the round cuts.
    blocked: Blocked,
    partition: Option<FaultId>,
    loss: Option<Loss>,
    polls: clients::Polls,
    records: Vec<FaultRecord>,
    requests: Vec<Request>,
}

impl Attack {
    pub fn new(
        adversary: Adversary,
        [seed, choice_seed]: [Seed; 2],
        moves: Moves,
        now: Duration,
    ) -> Attack {
        let mut attack = Attack {
            seed,
            choice_seed,
            rng: choice_seed.stream("adversary dice"),
            style: Style::sample(seed, adversary.kills),
            moves,
            traffic: Traffic::default(),
            tasks: BTreeMap::new(),
            task_count: 0,
            now,
            failover: None,
            round: Round::opening(),
            round_began: now,
            is_waiting: true,
            stall: stall::Progress::Over,
            sent_count: 0,
            isolated: Vec::new(),
            last_broadcaster: None,
            candidate: None,
            new_leader: None,
            blocked: Blocked::new(),
            partition: None,
            loss: None,
            polls: clients::Polls::default(),
            records: Vec::new(),
            requests: Vec::new(),
        };
        attack.after(Duration::ZERO, Task::Open);
        attack
    }

    /// Observes a message between two nodes.
    pub fn sent(&mut self, now: Duration, message: &Message) {
        self.now = now;
        let (from, sign) = (message.src.index(), self.traffic.sent(now, message));
        if sign == Sign::Candidacy && self.round.has_late_messages_at_candidacy {
            self.after(Duration::ZERO, Task::CandidacySeen(from));
        }
        if self.isolated.contains(&from) {
            return;
        }
        self.sent_count += 1;
        if self.round.crash == Some(Crash::Sender(self.sent_count)) && self.try_move(Move::Kill) {
            self.after(Duration::ZERO, Task::Crash(from));
        }
        if self.round.ending == Ending::Answer && self.candidate == Some(message.dest.index()) {
            self.end_round();
        }
        if sign == Sign::Nothing {
            return;
        }
        if self.last_broadcaster.replace(from).is_none() && self.round.number == 0 {
            self.start_polling();
        }
        match sign {
            Sign::Candidacy => {
                self.candidate = Some(from);
                self.advance_stall();
            }
            // Ignore a repeated takeover by the same node, because a leader's replies to late messages can look like an
            // election.
            Sign::Takeover(first_id) if self.new_leader.replace(from) != Some(from) => {
                self.after(Duration::ZERO, Task::TakeoverSeen(from, first_id));
            }
            _ => {}
        }
    }

    /// Records that one of the adversary's writes was acknowledged.
    pub fn acknowledged(&mut self, now: Duration, request: Request) {
        self.now = now;
        self.after(Duration::ZERO, Task::Acknowledged(request));
    }

    /// Returns the time of the next task, or `None` if all rounds have been played.
    pub fn next_at(&self) -> Option<Duration> {
        self.tasks.first_key_value().map(|((at, _), _)| *at)
    }

    /// Runs the earliest task and returns its records. Call [`take_requests`](Attack::take_requests) afterward to
    /// collect its requests.
    pub fn act(&mut self, now: Duration, cx: &mut FaultContext<'_>) -> Vec<FaultRecord> {
        self.now = now;
        let round = self.round.number;
        match self.tasks.pop_first().map(|(_, task)| task) {
            Some(Task::Open) => self.open(),
            Some(Task::Stall(number, length)) if number == round => self.stall(length, cx),
            Some(Task::EndStall(number)) if number == round => self.end_stall(cx),
            Some(Task::TimeOut(number)) if number == round && self.is_waiting => self.time_out(cx),
            Some(Task::EndRound(number)) if number == round => self.next_round(cx),
            Some(Task::Poll(series)) => self.poll(series, cx),
            Some(Task::Send(request)) => self.requests.push(request),
            Some(Task::CandidacySeen(node)) if self.try_move(Move::LateAtCandidacy) => {
                self.deliver_messages_to(node, cx);
            }
            Some(Task::TakeoverSeen(node, first_id)) => self.on_takeover(node, first_id, cx),
            Some(Task::Acknowledged(request)) => self.on_acknowledgement(request, cx),
            Some(Task::Crash(node)) => self.crash(&[node], "right after it sent a message", cx),
            _ => {}
        }
        std::mem::take(&mut self.records)
    }

    pub fn take_requests(&mut self) -> Vec<Request> {
        std::mem::take(&mut self.requests)
    }

    /// Ends the attack and all its faults.
    pub fn end(&mut self, cx: &mut FaultContext<'_>) -> Vec<FaultRecord> {
        self.end_stall(cx);
        self.heal(cx);
        self.set_loss(false, cx);
        self.tasks.clear();
        std::mem::take(&mut self.records)
    }

    fn open(&mut self) {
        self.try_move(Move::Round);
        self.schedule_fallback_poll();
        self.after(FIRST_WAIT, Task::TimeOut(0));
    }

    fn next_round(&mut self, cx: &mut FaultContext<'_>) {
        self.end_stall(cx);
        self.crash_at_end(cx);
        self.traffic.stop_learning();
        let Some(number) = self.moves.round_after(self.round.number) else {
            self.records = self.end(cx);
            return;
        };
        self.round = Round::sample(self.seed, self.style, number);
        self.rng = self.choice_seed.stream(&format!("adversary dice {number}"));
        self.try_move(Move::Round);
        self.polls.stop();
        self.sent_count = 0;
        self.is_waiting = true;
        self.candidate = None;
        self.new_leader = None;
        self.choose_victims(cx);
        self.send_burst(cx);
        self.round_began = self.now;
        self.cut(cx);
        self.plan_stall();
        let has_loss = self.round.has_loss && self.try_move(Move::Loss);
        self.set_loss(has_loss, cx);
        if self.round.has_late_messages_at_start && self.try_move(Move::LateAtStart) {
            self.deliver_recent_messages(cx);
        }
        self.await_ending();
    }

    fn await_ending(&mut self) {
        let limit = match (self.round.ending, self.failover) {
            (Ending::Time(length), _) => self.scaled(length),
            (Ending::Acknowledgement, None) => FIRST_WAIT,
            _ if self.round.stall.is_some() => self.scaled(ROUND_MAX + stall::LENGTH_MAX),
            _ => self.scaled(ROUND_MAX),
        };
        self.after(limit, Task::TimeOut(self.round.number));
        if matches!(self.round.ending, Ending::Takeover | Ending::Answer) {
            return;
        }
        if self.try_move(Move::EarlyWrites) {
            self.start_polling();
        } else {
            self.schedule_fallback_poll();
        }
    }

    fn time_out(&mut self, cx: &mut FaultContext<'_>) {
        // Assume that a cluster that has not failed over by now never will, and shorten later waits.
        if self.round.number > 0 && self.round.ending == Ending::Acknowledgement {
            self.failover.get_or_insert(FAILOVER_ASSUMED);
        }
        self.next_round(cx);
    }

    fn on_takeover(&mut self, node: usize, first_id: u64, cx: &mut FaultContext<'_>) {
        self.narrate("takeover", format!("{} took over.", cx.nodes[node]));
        if self.round.has_late_messages_at_takeover && self.try_move(Move::LateAtTakeover) {
            self.deliver_messages_of(node, cx);
        }
        self.measure_failover();
        if self.round.spares_earlier_messages {
            cx.faults.borrow_mut().spare_messages_before(first_id);
        }
        if matches!(self.round.ending, Ending::Takeover | Ending::Answer) {
            self.end_round();
        } else if self.is_waiting {
            self.start_polling();
        }
    }

    /// Records the time since the cut as the failover time, unless one is already known.
    fn measure_failover(&mut self) {
        if matches!(self.round.cut, Cut::Victim { .. }) && self.round.stall.is_none() {
            let elapsed = self.now - self.round_began;
            self.failover.get_or_insert(elapsed.max(FAILOVER_MIN));
        }
    }

    /// Ends the round, immediately or after a short delay, because the event that it was waiting for has occurred.
    fn end_round(&mut self) {
        if !std::mem::take(&mut self.is_waiting) {
            return;
        }
        self.polls.stop();
        let linger = self.round.linger.filter(|_| self.try_move(Move::Linger));
        let wait = self.scaled(linger.unwrap_or(0.0));
        self.after(wait, Task::EndRound(self.round.number));
    }

    fn crash_at_end(&mut self, cx: &mut FaultContext<'_>) {
        let nodes = match self.round.crash {
            Some(Crash::All) => (0..cx.nodes.len()).collect(),
            Some(Crash::Victim) => Vec::from_iter(self.isolated.first().copied()),
            Some(Crash::Sender(_)) | None => Vec::new(),
        };
        if !nodes.is_empty() && self.try_move(Move::Kill) {
            self.crash(&nodes, "at the end of the round", cx);
        }
    }

    fn crash(&mut self, nodes: &[usize], when: &str, cx: &mut FaultContext<'_>) {
        let text = format!("Killed and restarted {} {when}.", names(nodes, cx));
        self.narrate("crash", text);
        for &node in nodes {
            self.records.extend(crash(node, cx));
        }
    }

    /// Records a move of the current round and returns true, unless shrinking has removed the move.
    fn try_move(&mut self, kind: Move) -> bool {
        self.moves.make(self.id(kind), self.now)
    }

    fn id(&self, kind: Move) -> MoveId {
        MoveId::new(self.round.number, kind)
    }

    fn after(&mut self, wait: Duration, task: Task) {
        self.tasks.insert((self.now + wait, self.task_count), task);
        self.task_count += 1;
    }

    /// Returns a multiple of the failover time.
    fn scaled(&self, factor: f64) -> Duration {
        self.failover.unwrap_or(FAILOVER_ASSUMED).mul_f64(factor)
    }

    /// Returns a random multiple of the failover time.
    fn scaled_between(&mut self, low: f64, high: f64) -> Duration {
        let factor = self.rng.random_range(low..high);
        self.scaled(factor)
    }

    /// Describes a move or an observation in the history.
    fn narrate(&mut self, kind: &'static str, sentence: String) {
        self.records.push(FaultRecord {
            f: Adversary::NAME,
            request: Value::keyword(kind),
            result: sentence.into(),
        });
    }
}

/// Returns the names of nodes: `n0, n1 and n4`.
fn names(nodes: &[usize], cx: &FaultContext<'_>) -> String {
    crate::text::list(nodes.iter().map(|node| cx.nodes[*node].clone()))
}
