//! Bootstraps a cluster. *Empty* servers (servers whose disks are empty) discover each other during the first pre-vote.
//!
//! The candidate waits until all servers have reported an empty disk, and meanwhile buffers their pre-vote replies. It
//! then records those servers and their disk IDs as the cluster's *founders*, and continues the election.
//!
//! If some servers are unreachable, a quorum of empty servers may bootstrap without them. However, the members of that
//! quorum must have started at about the same time. This rule prevents a second bootstrap. A server that was cut off
//! during the first bootstrap is still empty. Without the rule, it could form a new cluster with a founder that has
//! just lost its disk.

use std::collections::BTreeMap;
use std::time::Duration;

use glomers::NodeId;

use super::state::{DiskId, Founders};

/// Servers count as having started together if their start times differ by less than the *start window*. This constant
/// is the window's length, in multiples of `Bootstrap::interval` (about one round trip).
///
/// Before a quorum bootstraps without the remaining servers, it also waits for the length of the window. Suppose that a
/// server has been cut off since its start, and that a founder later loses its disk. Because of the wait, the founder
/// restarts too late to count as having started together with the cut-off server.
///
/// A longer window would delay the bootstrap when servers are missing. With a shorter window, fewer quorums would count
/// as having started together.
const START_WINDOW_INTERVALS: u32 = 3;

/// How long a report of an empty disk stays valid, in multiples of `Bootstrap::interval`. An empty server retries its
/// pre-vote well within this time, and each retry renews the reports. If reports never expired, a server that was cut
/// off during the bootstrap could count other servers as empty long after they had stored data.
const EMPTY_REPORT_TTL_INTERVALS: u32 = 25;

/// An empty server's view of the other empty servers. `P` is the type of a pre-vote reply. All times are measured from
/// the start of the local server.
pub(super) struct Bootstrap<P> {
    /// The number of servers in the cluster.
    cluster_size: usize,
    /// The time unit for `START_WINDOW_INTERVALS` and `EMPTY_REPORT_TTL_INTERVALS`. It is about one round trip.
    interval: Duration,
    /// The disk ID of each other server that has announced an empty disk. These servers are the potential founders.
    disks: Founders,
    empty_reports: BTreeMap<NodeId, EmptyReport>,
    /// The time at which this server first saw a quorum of empty servers that started together.
    quorum_since: Option<Duration>,
    /// The latest pre-vote reply of each server.
    buffered_replies: BTreeMap<NodeId, P>,
}

/// The latest evidence that another server's disk is empty.
struct EmptyReport {
    received_at: Duration,
    /// Whether the other server and the local server started at about the same time.
    started_together: bool,
}

impl<P> Bootstrap<P> {
    pub(super) fn new(cluster_size: usize, interval: Duration) -> Self {
        Self {
            cluster_size,
            interval,
            disks: Founders::new(),
            empty_reports: BTreeMap::new(),
            quorum_since: None,
            buffered_replies: BTreeMap::new(),
        }
    }

    /// Records the disk ID of an empty server. If the ID has changed, also discards the server's `EmptyReport`, which
    /// was about the previous disk.
    pub(super) fn record_disk(&mut self, server: &NodeId, disk: DiskId) {
        if self.disks.insert(server.clone(), disk) != Some(disk) {
            self.empty_reports.remove(server);
        }
    }

    /// Records a report that the disk of `server` is empty. `server` must have sent the report after the local server
    /// got its current disk.
    ///
    /// `now` is the uptime of the local server, and `server_uptime` is the uptime of `server`.
    pub(super) fn record_empty_report(
        &mut self,
        now: Duration,
        server: &NodeId,
        server_uptime: Duration,
    ) {
        let report = EmptyReport {
            received_at: now,
            started_together: now.abs_diff(server_uptime) < self.start_window(),
        };
        self.empty_reports.insert(server.clone(), report);
    }

    pub(super) fn disk_of(&self, server: &NodeId) -> Option<DiskId> {
        self.disks.get(server).copied()
    }

    pub(super) fn buffer_reply(&mut self, server: &NodeId, reply: P) {
        self.buffered_replies.insert(server.clone(), reply);
    }

    pub(super) fn take_buffered_replies(&mut self) -> BTreeMap<NodeId, P> {
        std::mem::take(&mut self.buffered_replies)
    }

    /// Returns the founders, excluding the local server. Returns `None` if it is too early to bootstrap.
    pub(super) fn poll_founders(&mut self, now: Duration) -> Option<Founders> {
        let lifetime = self.interval * EMPTY_REPORT_TTL_INTERVALS;
        self.empty_reports
            .retain(|_, report| now < report.received_at + lifetime);
        if self.empty_reports.len() + 1 == self.cluster_size {
            return Some(self.disks.clone());
        }
        let mut founders = self.disks.clone();
        founders.retain(|server, _| {
            self.empty_reports
                .get(server)
                .is_some_and(|report| report.started_together)
        });
        let has_quorum = self.is_quorum(founders.len());
        self.quorum_since = has_quorum.then(|| self.quorum_since.unwrap_or(now));
        (now >= self.deadline()?).then_some(founders)
    }

    /// Returns the time at which the quorum stops waiting for the remaining servers. Returns `None` if there is no
    /// quorum of empty servers that started together.
    pub(super) fn deadline(&self) -> Option<Duration> {
        Some(self.quorum_since? + self.start_window())
    }

    /// Returns whether the bootstrap has to wait for all servers. That is the case if there are enough empty servers
    /// for a quorum, but too few of them started together.
    pub(super) fn needs_all_servers(&self) -> bool {
        self.quorum_since.is_none() && self.is_quorum(self.empty_reports.len())
    }

    /// Returns whether this server and `other_count` other servers form a quorum.
    fn is_quorum(&self, other_count: usize) -> bool {
        other_count >= self.cluster_size / 2
    }

    fn start_window(&self) -> Duration {
        self.interval * START_WINDOW_INTERVALS
    }
}
