//! The *roll call*, in which a server with an empty disk polls the other servers. If it has lost an earlier disk, it
//! has forgotten its votes and acknowledgments. The responses show what it may have promised.
//!
//! Every response echoes the ID of the caller's disk, so it describes a moment after the earlier disk was lost. Let *T*
//! be the highest term in any response. If all servers have responded and *T* is 0, no election had begun, so the
//! caller has promised nothing. It may then found a cluster.
//!
//! Otherwise the caller needs responses from the leader of term *T*, and from enough other voters to overlap every
//! quorum that it belonged to. This has three consequences:
//!
//! - At the time of the disk loss, no term after *T* had a leader. So the leader of *T* has every entry that the server
//!   acknowledged, except for entries that can never be committed. The server therefore votes only for candidates whose
//!   logs are at least as up-to-date as that leader's log. A [`Floor`] stores the server's voting restrictions.
//! - No term after *T* + 1 had a candidate. A candidate in *T* + 2 would have needed pre-votes from a quorum of servers
//!   in term *T* + 1, and some response would then report *T* + 1.
//! - A server that has not responded may be a candidate in *T* + 1, and may have the lost disk's vote. Such a vote is a
//!   promise to acknowledge no more entries in term *T*. The server keeps that promise by rejoining in *T* + 1, which
//!   deposes the leader of *T*. If the voters are still the initial voters and all of them have responded, only the
//!   server itself can have been a candidate, and its candidacy ended with its disk. It then rejoins in *T*.
//!
//! The server votes only in terms after the one in which it rejoins.
//!
//! A server that is not among the leader's voters may be in a later term than the leader. The leader's response then
//! still counts, and the server rejoins in the term after the highest one.
//!
//! Sometimes the voters that have data are too few to elect a leader, for example in a two-server cluster. The server
//! then waits for responses from all servers instead.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use glomers::NodeId;

use super::note::Report;
use super::state::Floor;
use crate::message::{Term, Voters};

/// The responses to a server's roll calls.
#[derive(Debug)]
pub(super) struct RollCall {
    /// The other servers that may have data. They are the initial voters, unless the driver names more.
    peers: BTreeSet<NodeId>,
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
    /// The time of the first roll call, which a driver may hold long after the server has started.
    began_at: Option<Duration>,
}

impl RollCall {
    pub(super) fn new(interval: Duration) -> Self {
        Self {
            peers: BTreeSet::new(),
            responses: BTreeMap::new(),
            senders: BTreeSet::new(),
            interval,
            due_at: Duration::ZERO,
            began_at: None,
        }
    }

    pub(super) fn add_peers<'a>(&mut self, peers: impl IntoIterator<Item = &'a NodeId>) {
        self.peers.extend(peers.into_iter().cloned());
    }

    pub(super) fn has_peers(&self) -> bool {
        !self.peers.is_empty()
    }

    pub(super) fn due_at(&self) -> Duration {
        self.due_at
    }

    /// Returns the time since the first roll call, which is zero if there has been none.
    pub(super) fn elapsed(&self, now: Duration) -> Duration {
        now.saturating_sub(self.began_at.unwrap_or(now))
    }

    /// If a roll call is due, returns the servers to poll and schedules the next roll call. Otherwise returns an empty
    /// set.
    pub(super) fn take_due_recipients(&mut self, now: Duration) -> BTreeSet<NodeId> {
        if now < self.due_at {
            return BTreeSet::new();
        }
        self.began_at.get_or_insert(now);
        self.due_at = now + self.interval;
        let reported_voters = self.reports().flat_map(|report| report.voters.iter());
        reported_voters
            .chain(&self.peers)
            .chain(&self.senders)
            .cloned()
            .collect()
    }

    pub(super) fn record_sender(&mut self, server: &NodeId) {
        if !self.peers.contains(server) {
            self.senders.insert(server.clone());
        }
    }

    pub(super) fn record_response(&mut self, server: &NodeId, report: Option<Report>) {
        self.responses.insert(server.clone(), report);
    }

    /// Discards the responses, which an admitted server no longer needs.
    pub(super) fn clear(&mut self) {
        self.responses.clear();
        self.senders.clear();
    }

    fn has_responded(&self, server: &NodeId) -> bool {
        self.responses.contains_key(server)
    }

    /// Returns the peers that have not responded.
    pub(super) fn missing_peers(&self) -> impl Iterator<Item = &NodeId> {
        self.peers.iter().filter(|peer| !self.has_responded(peer))
    }

    /// Returns the highest term in any response, which is 0 if no responder has taken part in an election.
    pub(super) fn highest_term(&self) -> Term {
        self.reports().map(|report| report.term).max().unwrap_or(0)
    }

    /// Returns the term in which this server rejoins, and the restrictions on its future votes. Returns `None` until
    /// enough servers have responded. `id` is this server's own ID.
    pub(super) fn rejoin_conditions(
        &self,
        now: Duration,
        id: &NodeId,
        initial_voters: &Voters,
    ) -> Option<(Term, Floor)> {
        let highest_term = self.highest_term();
        let best_report = self.best_report()?;
        let leader_report = self
            .reports()
            .filter(|report| report.leads && !self.is_deposed(report))
            .max_by_key(|report| report.term);
        let voters = &leader_report.unwrap_or(best_report).voters;

        let has_data = |voter: &&NodeId| matches!(self.responses.get(*voter), Some(Some(_)));
        let voters_with_data = voters.iter().filter(has_data).count();
        let has_quorum = voters_with_data > voters.len() / 2;
        let all_voters_responded = voters
            .iter()
            .all(|voter| voter == id || self.has_responded(voter));

        let term = if leader_report.is_none() {
            // This server may itself have been the leader. Its last entries may then be in flight, so that no response
            // shows them, and a follower can still commit them. If the others can elect a leader, wait until they have.
            // Otherwise hear from every server, because a lagging one may report voters that have since changed.
            let needs_this_server =
                highest_term > 0 && voters.contains(id) && voters_with_data > 0 && !has_quorum;
            let all_responded = all_voters_responded && self.missing_peers().next().is_none();
            (needs_this_server && all_responded).then_some(highest_term + 1)?
        } else if !has_quorum && !all_voters_responded {
            return None;
        } else if leader_report.is_some_and(|leader| leader.term == highest_term)
            && (!voters.contains(id) || all_voters_responded && voters == initial_voters)
        {
            // No candidate in the next term can count on a vote from the lost disk.
            highest_term
        } else if now >= self.due_at {
            highest_term + 1
        } else {
            // Wait for the missing responses until the next roll call is due. If they arrive, this server can rejoin in
            // the current term, which avoids an election.
            return None;
        };
        let floor = Floor {
            first_vote: term + 1,
            log: best_report.log,
        };
        Some((term, floor))
    }

    /// Returns the report with the most up-to-date log. A voter wins a tie, because a server that is catching up reports
    /// the log that it will have, but the voters of the log that it has.
    fn best_report(&self) -> Option<&Report> {
        self.responses
            .iter()
            .filter_map(|(server, report)| Some((server, report.as_ref()?)))
            .max_by_key(|(server, report)| (report.log, report.voters.contains(server)))
            .map(|(_, report)| report)
    }

    /// Returns whether one of a leader's voters has reported a later term. Other servers do not count. A removed server
    /// may stay in a later term for good, because no voter listens to it.
    fn is_deposed(&self, leader: &Report) -> bool {
        leader
            .voters
            .iter()
            .filter_map(|voter| self.responses.get(voter))
            .flatten()
            .any(|report| report.term > leader.term)
    }

    fn reports(&self) -> impl Iterator<Item = &Report> {
        self.responses.values().flatten()
    }
}
