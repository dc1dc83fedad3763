//! Recovery from a lost disk. A server that has lost its disk may have forgotten votes and acknowledgments that it
//! sent. To find out what it may have promised, it polls the other servers of the cluster in a *roll call*.
//!
//! Let *T* be the highest term that any response reports. The recovering server needs responses from a quorum of other
//! servers, and from the leader of term *T*. The recovering server is then *admitted*, which means that it takes part
//! in Raft again. The responding quorum overlaps every quorum that the server belonged to before it lost its disk. This
//! has three consequences:
//!
//! - At the time of the disk loss, no term after *T* had a leader. So the leader of *T* has every entry that the server
//!   acknowledged, except for entries that can never be committed. The server therefore votes only for candidates whose
//!   logs are at least as up-to-date as that leader's log. A [`Floor`] stores the server's voting restrictions.
//! - No term after *T* + 1 had a candidate. A candidate in *T* + 2 would have needed pre-votes from a quorum of servers
//!   in term *T* + 1. Some response would then report *T* + 1, but the highest reported term is *T*. The server can
//!   therefore safely vote from term *T* + 2 on.
//! - A server that has not responded may be a candidate in *T* + 1. The recovering server may have voted for that
//!   candidate and then forgotten the vote. Such a vote is a promise to acknowledge no more entries in term *T*. The
//!   recovering server keeps that promise by rejoining in *T* + 1, which deposes the leader of *T*. If the voters are
//!   still the initial voters and all of them have responded, there is no such candidate. The server then rejoins in
//!   *T*.
//!
//! Sometimes the servers that still have their data are too few to elect a leader, for example in a two-server cluster.
//! The recovering server then waits for responses from all servers instead.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use glomers::NodeId;

use super::note::Report;
use super::state::Floor;
use crate::message::{Term, Voters};

/// The responses to a server's roll calls.
pub(super) struct RollCall {
    /// Each server's latest response. `None` means that the responder has no state to report, because it is also
    /// waiting to be admitted.
    responses: BTreeMap<NodeId, Option<Report>>,
    /// The servers that have sent any message to this server. A roll call polls these servers too, because the initial
    /// voters may all have left the cluster.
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

    /// If a roll call is due, returns the servers to poll and schedules the next roll call. Otherwise returns an empty
    /// set. The recipients are all known voters (current or former), and all servers in `senders`.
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

    /// Returns the term in which this server rejoins, and the restrictions on its future votes. Returns `None` until
    /// enough servers have responded. `id` is this server's own ID.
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
        // Responses from a quorum are not enough if no leader has responded, because this server may itself have been
        // the leader. Its last entries may then be in flight, so that no response shows them. Those entries can still
        // be committed. In a three-server cluster, the leader and one follower form a majority, so this implementation
        // lets a follower commit an entry as soon as it has stored the entry.
        if !(has_quorum_and_leader || all_responded && !has_quorum) {
            return None;
        }

        let (rejoin_term, first_voting_term) = if has_quorum_and_leader && !voters.contains(id) {
            // This server is not a voter in the leader's committed configuration, so its vote cannot help any candidate
            // win.
            (term, term + 1)
        } else if all_responded && voters == initial_voters {
            (term, term + 2)
        } else if now >= self.due_at {
            (term + 1, term + 2)
        } else {
            // Wait for the missing responses until the next roll call is due. If they arrive, this server can rejoin in
            // the current term, which avoids an election.
            return None;
        };
        let best_log_end = self
            .reports()
            .map(|report| report.log)
            .max()
            .unwrap_or_default();
        let floor = Floor {
            first_vote: first_voting_term,
            log: best_log_end,
        };
        Some((rejoin_term, floor))
    }

    fn reports(&self) -> impl Iterator<Item = &Report> {
        self.responses.values().flatten()
    }
}
