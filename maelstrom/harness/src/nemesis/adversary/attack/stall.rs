//! Implements stalls. During a *stall*, the adversary (a nemesis that attacks the leader) holds back all messages
//! between nodes. It delivers them when the stall ends.
//!
//! The adversary attacks in rounds, and each round has at most one stall. The *failover time* is how long the cluster
//! takes to replace an isolated leader. The delay before a stall and the length of the stall are multiples of that
//! time.

use std::time::Duration;

use super::{Attack, Task};
use crate::nemesis::FaultContext;
use crate::nemesis::adversary::Move;
use crate::nemesis::adversary::round::Stall;
use crate::nemesis::partition::Blocked;
use crate::net::EndpointId;

/// A `Stall::AtCandidacy` normally ends at the next election. If no election starts, the stall ends after this multiple
/// of the failover time.
pub(super) const MAX_STALL_FACTOR: f64 = 2.0;

/// The state of a round's stall.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StallState {
    /// The stall will start as soon as a node starts an election.
    WaitingForCandidacy,
    /// A task to start the stall has been scheduled.
    Scheduled,
    /// The stall is in progress. The field is its start time.
    Active(Duration),
    /// The round has no stall, or its stall has ended.
    Inactive,
}

impl Attack {
    /// Prepares the current round's stall. `self.round.stall` is the plan for the stall, and `self.stall` is its state.
    pub(super) fn plan_stall(&mut self) {
        // A *move* is one action of the adversary. When a failing run is minimized, some moves are removed. `try_move`
        // returns false if this stall is one of them.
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

    /// Called when a connected (not isolated) node starts an election. A `Stall::AtCandidacy` starts at the round's
    /// first election and ends at the next election. Elections do not affect a `Stall::Timed`.
    pub(super) fn update_stall_on_election(&mut self) {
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

    /// Starts a stall that lasts at most `length_factor` times the failover time. The stall is implemented as a
    /// partition that cuts all links. The network saves the messages that it drops, so `end_stall` can still deliver
    /// them.
    pub(super) fn start_stall(&mut self, length_factor: f64, cx: &mut FaultContext<'_>) {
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
            self.failover_multiple(length_factor),
            Task::EndStall(self.round.number),
        );
    }

    /// Ends the stall, if one is active. The links in `self.blocked_links` stay cut, because they belong to the round's
    /// ordinary partition. On all other links, the held-back messages are delivered in order.
    pub(super) fn end_stall(&mut self, cx: &mut FaultContext<'_>) {
        let StallState::Active(stall_start) = self.stall else {
            return;
        };
        self.stall = StallState::Inactive;
        let mut faults = cx.faults.borrow_mut();
        let [stall_start, now] = [stall_start, self.now].map(|at| faults.network_time(at));
        let is_cut = |src: EndpointId, dest: EndpointId| {
            let senders = self.blocked_links.get(&dest.index());
            senders.is_some_and(|senders| senders.contains(&src.index()))
        };
        faults.dropped().deliver_late(|dropped| {
            let is_link_open = !is_cut(dropped.message.src, dropped.message.dest);
            (dropped.at >= stall_start && is_link_open).then_some(now)
        });
        drop(faults);
        self.record_description(
            "stall",
            "Delivered the messages that were held back.".to_owned(),
        );
        self.set_partition(&self.blocked_links.clone(), cx);
    }
}
