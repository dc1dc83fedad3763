//! Stalls: periods in which the adversary holds back all messages between nodes. The messages are delivered when the
//! stall ends.
//!
//! Each round of the attack has at most one stall. Its times are multiples of the **failover time**, the time that the
//! cluster takes to replace an isolated leader.

use std::time::Duration;

use super::{Attack, Task};
use crate::nemesis::FaultContext;
use crate::nemesis::adversary::Move;
use crate::nemesis::adversary::round::Stall;
use crate::nemesis::partition::Blocked;
use crate::net::EndpointId;

/// The maximum time that a stall waits for the next election to start, as a multiple of the failover time.
pub(super) const MAX_STALL_FACTOR: f64 = 2.0;

/// The state of a round's stall.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StallState {
    /// The stall starts as soon as a node starts an election.
    WaitingForCandidacy,
    Scheduled,
    /// The stall started at this time.
    Active(Duration),
    Inactive,
}

impl Attack {
    pub(super) fn plan_stall(&mut self) {
        self.round.stall = self.round.stall.filter(|_| self.try_move(Move::Stall));
        self.stall = match self.round.stall {
            None => StallState::Inactive,
            Some(Stall::AtCandidacy) => StallState::WaitingForCandidacy,
            Some(Stall::Timed { after, length }) => {
                self.schedule(
                    self.failover_multiple(after),
                    Task::StartStall(self.round.number, length),
                );
                StallState::Scheduled
            }
        };
    }

    /// Handles the start of an election by a node that is not isolated. A `Stall::AtCandidacy` starts at the round's
    /// first election and ends at the next election. Other stalls are unaffected.
    pub(super) fn advance_stall(&mut self) {
        let round = self.round.number;
        match (self.stall, self.round.stall) {
            (StallState::WaitingForCandidacy, _) => {
                self.stall = StallState::Scheduled;
                self.schedule(Duration::ZERO, Task::StartStall(round, MAX_STALL_FACTOR));
            }
            (StallState::Active(_), Some(Stall::AtCandidacy)) => {
                self.schedule(Duration::ZERO, Task::EndStall(round));
            }
            _ => {}
        }
    }

    /// Starts a stall that lasts at most `length` times the failover time. This cuts all links, and the network keeps
    /// the dropped messages so that `end_stall` can deliver them.
    pub(super) fn start_stall(&mut self, length: f64, cx: &mut FaultContext<'_>) {
        let nodes = 0..cx.nodes.len();
        if nodes.len() < 2 {
            return;
        }
        let peers_of = |node| nodes.clone().filter(|other| *other != node).collect();
        let blocked: Blocked = nodes.clone().map(|node| (node, peers_of(node))).collect();
        let reason = match self.round.stall {
            Some(Stall::AtCandidacy) => ", because an election seemed to begin",
            _ => "",
        };
        self.record_description("stall", format!("Began to hold back all messages{reason}."));
        self.set_partition(&blocked, cx);
        self.stall = StallState::Active(self.now);
        self.schedule(
            self.failover_multiple(length),
            Task::EndStall(self.round.number),
        );
    }

    /// Ends the stall, if one is active, and restores the round's own partition. Delivers the held-back messages in
    /// order, except on the links that this partition cuts.
    pub(super) fn end_stall(&mut self, cx: &mut FaultContext<'_>) {
        let StallState::Active(stall_start) = self.stall else {
            return;
        };
        self.stall = StallState::Inactive;
        let mut faults = cx.faults.borrow_mut();
        let [stall_start, now] = [stall_start, self.now].map(|at| faults.network_time(at));
        let is_cut = |src: EndpointId, dest: EndpointId| {
            let senders = self.blocked.get(&dest.index());
            senders.is_some_and(|senders| senders.contains(&src.index()))
        };
        faults.dropped().deliver_late(|dropped| {
            let is_held = !is_cut(dropped.message.src, dropped.message.dest);
            (dropped.at >= stall_start && is_held).then_some(now)
        });
        drop(faults);
        self.record_description(
            "stall",
            "Delivered the messages that were held back.".to_owned(),
        );
        self.set_partition(&self.blocked.clone(), cx);
    }
}
