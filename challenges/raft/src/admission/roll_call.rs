//! Recovery from a lost disk. In a *roll call*, an empty server polls the other servers of an existing cluster, to find
//! out which votes and acknowledgements it may have forgotten.
//!
//! The server is *admitted*, and takes part in Raft again, once it has responses from the leader of the highest
//! reported term *T* and from a quorum of other servers. That quorum overlaps every quorum that included the server
//! before the disk was lost. This has three consequences:
//!
//! - No term after *T* had a leader when the disk was lost. The leader of *T* therefore has every acknowledged entry
//!   that is or can become committed, and the end of that leader's log becomes the server's [`Floor`]: the server votes
//!   only for logs that are at least as up-to-date.
//! - No term after *T* + 1 had a candidate, because a candidate needs pre-votes from a quorum in the term
//!   before its own. The server therefore votes from term *T* + 2 on.
//! - A server that has not responded may be a candidate in *T* + 1, and may win with a vote that was lost with the
//!   disk. That vote was a promise to acknowledge no more entries of *T*. The recovering server keeps that promise by
//!   rejoining in *T* + 1, which deposes the leader. If all servers have responded, there is no such candidate, and the
//!   server rejoins in *T*.
//!
//! If too few servers have data to elect a leader, as in a cluster of two, all servers must respond instead.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use glomers::NodeId;

use super::note::Report;
use super::state::Floor;
use crate::message::{Term, Voters};

/// The responses to a server's roll calls.
pub(super) struct RollCall {
    /// Each server's latest response, which is `None` if that server has not been admitted either.
    responses: BTreeMap<NodeId, Option<Report>>,
    /// Servers that have sent a message to this server. Roll calls go to them too, because membership changes may
    /// have removed all initial voters.
    senders: BTreeSet<NodeId>,
    /// The time between two roll calls.
    interval: Duration,
    /// The time of the next roll call.
    due_at: Duration,
}

impl RollCall {
    pub(super) fn new(interval: Duration) -> Self {
        Self {
            responses: BTreeMap::new(),
            senders: BTreeSet::new(),
            interval,
            due_at: Duration::ZERO,
        }
    }

    pub(super) fn due_at(&self) -> Duration {
        self.due_at
    }

    /// Returns the servers to query now, and schedules the next roll call. These are all known current or former
    /// voters, and all senders. Returns an empty set if no roll call is due.
    pub(super) fn take_due_recipients(
        &mut self,
        now: Duration,
        initial_voters: &[NodeId],
    ) -> BTreeSet<NodeId> {
        if now < self.due_at {
            return BTreeSet::new();
        }
        self.due_at = now + self.interval;
        let reported_voters = self.reports().flat_map(|report| report.voters.iter());
        let known_servers = reported_voters.chain(initial_voters).chain(&self.senders);
        known_servers.cloned().collect()
    }

    pub(super) fn record_sender(&mut self, server: &NodeId) {
        self.senders.insert(server.clone());
    }

    pub(super) fn record_response(&mut self, server: &NodeId, report: Option<Report>) {
        self.responses.insert(server.clone(), report);
    }

    /// Returns the term in which this server, `id`, rejoins, and the limits on its votes. Returns `None` until enough
    /// servers have responded.
    pub(super) fn rejoin_conditions(
        &self,
        now: Duration,
        id: &NodeId,
        initial_voters: &Voters,
    ) -> Option<(Term, Floor)> {
        let term = self.reports().map(|report| report.term).max().unwrap_or(0);
        let leader_report = self
            .reports()
            .find(|report| report.leads && report.term == term);
        let best_report = leader_report.or_else(|| self.reports().max_by_key(|report| report.log));
        let voters = best_report.map_or(initial_voters, |report| &report.voters);

        let has_data = |voter: &&NodeId| matches!(self.responses.get(*voter), Some(Some(_)));
        let has_quorum = voters.iter().filter(has_data).count() > voters.len() / 2;
        let has_responded = |voter: &NodeId| voter == id || self.responses.contains_key(voter);
        let all_responded = voters.iter().all(has_responded);
        let has_quorum_and_leader = has_quorum && leader_report.is_some();
        // A quorum without a leader is not enough. This server may have been the leader before it lost its disk. Its
        // last entries may then still be in flight, and in a three-node cluster a follower commits an entry as soon as
        // it stores the entry.
        if !(has_quorum_and_leader || all_responded && !has_quorum) {
            return None;
        }

        let (term, first_vote) = if has_quorum_and_leader && !voters.contains(id) {
            // This server is not a voter in the leader's committed configuration, so no candidate can win with this
            // server's vote.
            (term, term + 1)
        } else if all_responded && voters == initial_voters {
            (term, term + 2)
        } else if now >= self.due_at {
            (term + 1, term + 2)
        } else {
            // Keep waiting: the missing responses may still arrive, which would avoid an election.
            return None;
        };
        let log = self
            .reports()
            .map(|report| report.log)
            .max()
            .unwrap_or_default();
        Some((term, Floor { first_vote, log }))
    }

    fn reports(&self) -> impl Iterator<Item = &Report> {
        self.responses.values().flatten()
    }
}
