//! Implements freezes. During a *freeze*, the adversary (a nemesis that attacks the leader) holds back all messages
//! between nodes. It delivers them when the freeze ends.
//!
//! The adversary attacks in rounds, and each round has at most one freeze. The *failover time* is how long the cluster
//! takes to replace an isolated leader. The delay before a freeze and the length of the freeze are multiples of that
//! time.

use std::time::Duration;

use super::{Attack, Task};
use crate::cluster::nemesis::FaultContext;
use crate::cluster::nemesis::adversary::Move;
use crate::cluster::nemesis::adversary::round::Freeze;
use crate::cluster::nemesis::partition::Blocked;
use crate::cluster::net::EndpointId;

/// A `Freeze::AtCandidacy` normally ends at the next election. If no election starts, the freeze ends after this multiple
/// of the failover time.
pub(super) const MAX_FREEZE_FACTOR: f64 = 2.0;

/// The state of a round's freeze.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FreezeState {
    /// The freeze will start as soon as a node starts an election.
    WaitingForCandidacy,
    /// A task to start the freeze has been scheduled.
    Scheduled,
    /// The freeze is in progress. The field is its start time.
    Active(Duration),
    /// The round has no freeze, or its freeze has ended.
    Inactive,
}

/// The `:value` of a freeze in `history.edn`. Scripts may read it, so it does not follow the move's name.
const HISTORY_KEYWORD: &str = "stall";

impl Attack {
    /// Prepares the current round's freeze. `self.round.freeze` is the plan for the freeze, and `self.freeze` is its state.
    pub(super) fn plan_freeze(&mut self) {
        // A *move* is one action of the adversary. When a failing run is minimized, some moves are removed. `try_move`
        // returns false if this freeze is one of them.
        if self.round.freeze.is_some() && !self.try_move(Move::Freeze) {
            self.round.freeze = None;
        }
        self.freeze = match self.round.freeze {
            None => FreezeState::Inactive,
            Some(Freeze::AtCandidacy) => FreezeState::WaitingForCandidacy,
            Some(Freeze::Timed { after, length }) => {
                let task = Task::StartFreeze {
                    round: self.round.number,
                    length_factor: length,
                };
                self.schedule(self.failover_multiple(after), task);
                FreezeState::Scheduled
            }
        };
    }

    /// Called when a connected (not isolated) node starts an election. A `Freeze::AtCandidacy` starts at the round's
    /// first election and ends at the next election. Elections do not affect a `Freeze::Timed`.
    pub(super) fn update_freeze_on_election(&mut self) {
        let round = self.round.number;
        match self.freeze {
            FreezeState::WaitingForCandidacy => {
                self.freeze = FreezeState::Scheduled;
                let task = Task::StartFreeze {
                    round,
                    length_factor: MAX_FREEZE_FACTOR,
                };
                self.schedule(Duration::ZERO, task);
            }
            FreezeState::Active(_) if self.round.freeze == Some(Freeze::AtCandidacy) => {
                self.schedule(Duration::ZERO, Task::EndFreeze { round });
            }
            _ => {}
        }
    }

    /// Starts a freeze that lasts at most `length_factor` times the failover time. The freeze is implemented as a
    /// partition that cuts all links. The network saves the messages that it drops, so `end_freeze` can still deliver
    /// them.
    pub(super) fn start_freeze(&mut self, length_factor: f64, cx: &mut FaultContext<'_>) {
        let nodes = 0..cx.nodes.len();
        if nodes.len() < 2 {
            return;
        }
        let peers_of = |node| nodes.clone().filter(|other| *other != node).collect();
        let blocked: Blocked = nodes.clone().map(|node| (node, peers_of(node))).collect();
        let reason = match self.round.freeze {
            Some(Freeze::AtCandidacy) => ", because an election seemed to begin",
            _ => "",
        };
        self.record_description(
            HISTORY_KEYWORD,
            format!("Began to hold back all messages{reason}."),
        );
        self.set_partition(&blocked, cx);
        self.freeze = FreezeState::Active(self.now);
        let round = self.round.number;
        self.schedule(
            self.failover_multiple(length_factor),
            Task::EndFreeze { round },
        );
    }

    /// Ends the freeze, if one is active. The links in `self.blocked_links` stay cut, because they belong to the round's
    /// ordinary partition. On all other links, the held-back messages are delivered in order.
    pub(super) fn end_freeze(&mut self, cx: &mut FaultContext<'_>) {
        let FreezeState::Active(freeze_start) = self.freeze else {
            return;
        };
        self.freeze = FreezeState::Inactive;
        let mut faults = cx.faults.borrow_mut();
        let freeze_start = faults.network_time(freeze_start);
        let now = faults.network_time(self.now);
        let is_cut = |src: EndpointId, dest: EndpointId| {
            let senders = self.blocked_links.get(&dest.index());
            senders.is_some_and(|senders| senders.contains(&src.index()))
        };
        faults.dropped().deliver_late(|dropped| {
            let is_link_open = !is_cut(dropped.message.src, dropped.message.dest);
            (dropped.at >= freeze_start && is_link_open).then_some(now)
        });
        drop(faults);
        self.record_description(
            HISTORY_KEYWORD,
            "Delivered the messages that were held back.".to_owned(),
        );
        self.set_partition(&self.blocked_links.clone(), cx);
    }
}
