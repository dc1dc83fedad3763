//! The requests of an attack: bursts to the victim, polls of the connected side, and reads of acknowledged writes.

use std::time::Duration;

use rand::seq::IndexedRandom;

use super::{Attack, FAILOVER_ASSUMED, Request, Task, names};
use crate::nemesis::FaultContext;
use crate::nemesis::adversary::Move;
use crate::nemesis::adversary::round::{Burst, Ending, KEYS, SHARED_KEYS};
use crate::text::counted;

/// The time between two requests of a burst, so that a node handles them separately.
const BURST_GAP: Duration = Duration::from_millis(2);

/// How long polling waits for a sign that a node is in charge, as a multiple of the failover time. A leaderless cluster
/// never gives such a sign.
const POLL_DELAY_MAX: f64 = 2.0;

/// What a request does to a key.
#[derive(Clone, Copy)]
enum Access {
    Read(u64),
    Write(u64),
}

/// The state of the polls. A **poll** is a write on the connected side, with up to two reads.
#[derive(Default)]
pub(super) struct Polls {
    /// The number of the current series. Scheduled polls of earlier series are ignored.
    series: u64,
    /// The number of polls since the last [`stop`](Polls::stop).
    count: u64,
    last_acknowledged_key: Option<u64>,
}

impl Polls {
    pub fn stop(&mut self) {
        self.series += 1;
        self.count = 0;
    }
}

impl Attack {
    /// Starts polling after a short delay. Polling continues until the event that ends the round.
    pub(super) fn start_polling(&mut self) {
        self.polls.series += 1;
        let wait = self.scaled_between(0.05, 0.5);
        self.after(wait, Task::Poll(self.polls.series));
    }

    /// Starts polling after a long delay, unless [`start_polling`](Attack::start_polling) is called first.
    pub(super) fn schedule_fallback_poll(&mut self) {
        self.after(self.scaled(POLL_DELAY_MAX), Task::Poll(self.polls.series));
    }

    pub(super) fn poll(&mut self, series: u64, cx: &FaultContext<'_>) {
        if series != self.polls.series {
            return;
        }
        self.polls.count += 1;
        let node = *self
            .connected(cx)
            .choose(&mut self.rng)
            .expect("only a minority is isolated");
        let audited_key = self.polls.last_acknowledged_key;
        if let Some(key) = audited_key {
            self.send(Duration::ZERO, Move::Audit, node, Access::Read(key));
            let other = Access::Read(self.round.read_key);
            self.send(Duration::ZERO, Move::Read, node, other);
        }
        // Do not overwrite the audited key until a read has shown whether its value was lost.
        let key = audited_key.map_or(0, |key| (key + 1) % SHARED_KEYS);
        self.send(Duration::ZERO, Move::Round, node, Access::Write(key));
        let wait = self.scaled_between(0.15, 0.45);
        self.after(wait, Task::Poll(series));
    }

    pub(super) fn send_burst(&mut self, cx: &FaultContext<'_>) {
        let Burst {
            are_writes,
            count,
            key,
        } = self.round.burst;
        let Some(&victim) = self.isolated.first() else {
            return;
        };
        let access = if are_writes {
            Access::Write(key)
        } else {
            Access::Read(key)
        };
        let mut sent_count = 0;
        for position in 0..count {
            let wait = BURST_GAP * sent_count;
            sent_count += u32::from(self.send(wait, Move::Burst(position), victim, access));
        }
        if sent_count > 0 {
            let requests = counted(
                sent_count as usize,
                if are_writes { "write" } else { "read" },
            );
            let text = format!("Sent {requests} to the isolated {}.", cx.nodes[victim]);
            self.narrate("burst", text);
        }
    }

    pub(super) fn on_acknowledgement(&mut self, request: Request, cx: &FaultContext<'_>) {
        let key = request.key;
        let is_first = self.polls.last_acknowledged_key.replace(key).is_none();
        if self.round.number == 0 {
            if is_first {
                self.end_opening(request.node);
            }
            return;
        }
        // Ignore the victim's own writes, which would end every round immediately in a cluster that stays available. An
        // earlier victim's writes do count: a leader that commits them has just committed entries of an old term.
        if self.isolated.contains(&request.node) {
            return;
        }
        let isolated = self.isolated.clone();
        let mut text = format!("{} acknowledged a write.", cx.nodes[request.node]);
        if !isolated.is_empty() && self.try_move(Move::ReadBack) {
            for &node in &isolated {
                self.send(Duration::ZERO, Move::ReadBack, node, Access::Read(key));
            }
            text += &format!(" Read it back on the isolated {}.", names(&isolated, cx));
        }
        self.narrate("acknowledgement", text);
        if self.round.ending == Ending::Acknowledgement && self.is_waiting {
            if self.polls.count > 1 {
                self.measure_failover();
            }
            self.end_round();
        } else if self.round.ending == Ending::Takeover && !self.is_waiting {
            // The round was extended only to wait for this acknowledgement, so end it now.
            self.after(Duration::ZERO, Task::EndRound(self.round.number));
        }
    }

    /// Ends the opening round by writing the remaining keys, because a read of a missing key proves little. Meanwhile,
    /// the adversary learns which broadcasts are routine.
    fn end_opening(&mut self, node: usize) {
        self.polls.stop();
        self.is_waiting = false;
        self.traffic.start_learning();
        for key in 1..KEYS {
            self.send(Duration::ZERO, Move::Burst(key), node, Access::Write(key));
        }
        // Wait at least as long as the opening has taken so far. That time included an election, so it is long enough
        // to observe a heartbeat.
        let wait = (self.now - self.round_began).max(FAILOVER_ASSUMED / 2);
        self.after(wait, Task::EndRound(0));
    }

    /// Schedules a request and returns true, unless shrinking has removed its move.
    fn send(&mut self, wait: Duration, kind: Move, node: usize, access: Access) -> bool {
        let is_kept = self.try_move(kind);
        if is_kept {
            let (Access::Read(key) | Access::Write(key)) = access;
            let request = Request {
                node,
                key,
                is_write: matches!(access, Access::Write(_)),
                is_isolated: self.isolated.contains(&node),
                cause: self.id(kind),
            };
            self.after(wait, Task::Send(request));
        }
        is_kept
    }
}
