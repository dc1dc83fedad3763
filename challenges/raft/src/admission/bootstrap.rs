//! Bootstraps a cluster. Servers with empty disks discover each other during the first pre-vote.
//!
//! The candidate buffers the pre-vote replies until all servers have reported an empty disk. The candidate then records
//! those servers and their disk IDs as the founders, and the election continues.
//!
//! A quorum of empty servers may bootstrap without the others only if its members started at about the same time. A
//! server that has been cut off since the first start is empty too, and could otherwise found a second cluster with a
//! server that has just lost its disk.

use std::collections::BTreeMap;
use std::time::Duration;

use glomers::NodeId;

use super::state::{DiskId, Founders};

/// The length of the start window, in multiples of `Bootstrap::interval` (about one round trip). Servers count as
/// having started together if their start times differ by less than this window.
///
/// A quorum also waits for one window before it bootstraps without the remaining servers. A founder that later loses
/// its disk therefore restarts after the window, and cannot appear to have started together with a server that missed
/// the bootstrap. A longer window would delay a bootstrap with missing servers. With a shorter window, fewer quorums
/// would count as having started together.
const START_WINDOW_INTERVALS: u32 = 3;

/// A report of an empty disk expires after this many intervals. Empty servers retry their pre-vote well within this
/// time. Without a limit, a server that was partitioned during the bootstrap could count servers as empty long after
/// they have stored data.
const EMPTY_REPORT_TTL_INTERVALS: u32 = 25;

/// An empty server's view of the other empty servers. `P` is the type of a pre-vote reply.
pub(super) struct Bootstrap<P> {
    /// The number of servers in the cluster.
    cluster_size: usize,
    /// The unit of the timeouts above. It is about one round trip.
    interval: Duration,
    /// The disk ID of each other server that has announced an empty disk.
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

    /// Records the disk ID of an empty server. If the ID has changed, discards the server's empty report, because that
    /// report was about the previous disk.
    pub(super) fn record_disk(&mut self, server: &NodeId, disk: DiskId) {
        if self.disks.insert(server.clone(), disk) != Some(disk) {
            self.empty_reports.remove(server);
        }
    }

    /// Records that `server` was empty at some time after the local server got its current disk. `now` is the local
    /// server's uptime, and `uptime` is that of `server`.
    pub(super) fn record_empty_report(&mut self, now: Duration, server: &NodeId, uptime: Duration) {
        let report = EmptyReport {
            received_at: now,
            started_together: now.abs_diff(uptime) < self.start_window(),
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

    /// Returns the other founders, or `None` if the cluster may not bootstrap yet.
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
        let is_quorum = self.is_quorum(founders.len());
        self.quorum_since = is_quorum.then(|| self.quorum_since.unwrap_or(now));
        (now >= self.deadline()?).then_some(founders)
    }

    /// Returns the time at which a quorum stops waiting for the remaining servers.
    pub(super) fn deadline(&self) -> Option<Duration> {
        Some(self.quorum_since? + self.start_window())
    }

    /// Returns whether a quorum of empty servers must wait for all other servers, because its members did not start
    /// together.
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
