//! Stalls, in which all links hold back their messages for a while and then deliver them.

use std::time::Duration;

use super::{Attack, Task};
use crate::nemesis::FaultContext;
use crate::nemesis::adversary::Move;
use crate::nemesis::adversary::round::Stall;
use crate::nemesis::partition::Blocked;
use crate::net::EndpointId;

/// How long a stall waits for the next candidacy, as a multiple of the failover time.
pub(super) const LENGTH_MAX: f64 = 2.0;

/// The state of a round's stall.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Progress {
    AwaitsCandidacy,
    AwaitsTime,
    /// The stall started at this time.
    Active(Duration),
    Over,
}

impl Attack {
    pub(super) fn plan_stall(&mut self) {
        self.round.stall = self.round.stall.filter(|_| self.try_move(Move::Stall));
        self.stall = match self.round.stall {
            None => Progress::Over,
            Some(Stall::AtCandidacy) => Progress::AwaitsCandidacy,
            Some(Stall::Timed { after, length }) => {
                self.after(self.scaled(after), Task::Stall(self.round.number, length));
                Progress::AwaitsTime
            }
        };
    }

    /// Handles the candidacy of a connected node, which may start or end the stall.
    pub(super) fn advance_stall(&mut self) {
        let round = self.round.number;
        match (self.stall, self.round.stall) {
            (Progress::AwaitsCandidacy, _) => {
                self.stall = Progress::AwaitsTime;
                self.after(Duration::ZERO, Task::Stall(round, LENGTH_MAX));
            }
            (Progress::Active(_), Some(Stall::AtCandidacy)) => {
                self.after(Duration::ZERO, Task::EndStall(round));
            }
            _ => {}
        }
    }

    /// Cuts all links for at most `length` times the failover time.
    pub(super) fn stall(&mut self, length: f64, cx: &mut FaultContext<'_>) {
        let nodes = 0..cx.nodes.len();
        if nodes.len() < 2 {
            return;
        }
        let others = |node| nodes.clone().filter(|other| *other != node).collect();
        let blocked: Blocked = nodes.clone().map(|node| (node, others(node))).collect();
        let when = match self.round.stall {
            Some(Stall::AtCandidacy) => ", because an election seemed to begin",
            _ => "",
        };
        self.narrate("stall", format!("Began to hold back all messages{when}."));
        self.partition(&blocked, cx);
        self.stall = Progress::Active(self.now);
        self.after(self.scaled(length), Task::EndStall(self.round.number));
    }

    /// Delivers the held-back messages in order, except on the links that the round cuts.
    pub(super) fn end_stall(&mut self, cx: &mut FaultContext<'_>) {
        let Progress::Active(since) = self.stall else {
            return;
        };
        self.stall = Progress::Over;
        let mut faults = cx.faults.borrow_mut();
        let [since, now] = [since, self.now].map(|at| faults.network_time(at));
        let is_cut = |src: EndpointId, dest: EndpointId| {
            let senders = self.blocked.get(&dest.index());
            senders.is_some_and(|senders| senders.contains(&src.index()))
        };
        faults.dropped().deliver_late(|dropped| {
            let is_held = !is_cut(dropped.message.src, dropped.message.dest);
            (dropped.at >= since && is_held).then_some(now)
        });
        drop(faults);
        self.narrate(
            "stall",
            "Delivered the messages that were held back.".to_owned(),
        );
        self.partition(&self.blocked.clone(), cx);
    }
}
