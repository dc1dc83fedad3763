//! Detects committed offsets that decrease or disappear.
//!
//! A node may list either the highest committed offset or the most recent one. In a cluster it has 100 ms plus two
//! round trips to do so. Only commits that the same node acknowledged since its last restart count.

use std::collections::BTreeMap;
use std::time::Duration;

use super::commit_messages::Message;
use super::missed_commit::MissedCommit;
use crate::cluster::net::Role;
use crate::cluster::trace::FaultInterval;
use crate::run::observer::{Event, Observer};
use crate::run::warning::{Subject, Warning, WarningKind, format_seconds};
use crate::run::workload::{Audit, CompletedRun, Settings};

/// A node may acknowledge a commit first, and only then forward it to the node that owns the key. The check allows this
/// much time for the forwarding, plus two network round trips.
///
/// The value cannot be much larger. At the request rate of the Fly.io challenges, the workload uses each key for only
/// about a second. If the allowed time were that long, every reply about the key would fall within it, and nothing
/// would be checked.
const FORWARDING_TIME: Duration = Duration::from_millis(100);

/// The check allows this much time, plus two network round trips, for a commit to reach the other nodes.
const REPLICATION_TIME: Duration = Duration::from_secs(1);

/// Identifies a request by the client's endpoint index and the request's `msg_id`.
type RequestId = (usize, u64);

/// A request that has no reply yet.
struct PendingRequest {
    id: RequestId,
    /// The time of the request.
    at: Duration,
    node: usize,
    keys: Vec<String>,
}

/// A request to commit the offset of one key.
#[derive(Clone)]
struct Commit {
    request_id: RequestId,
    /// The node that received the request, or `None` once that node has been killed.
    node: Option<usize>,
    offset: i64,
    requested_at: Duration,
    acknowledged_at: Option<Duration>,
}

/// A `list_committed_offsets` reply that contradicts an acknowledged commit.
struct Regression {
    list_id: RequestId,
    key: String,
    commit: Commit,
    /// The offset in the reply, or `None` if the reply omitted the key.
    listed_offset: Option<i64>,
    /// The time of the `list_committed_offsets` request.
    at: Duration,
}

impl Regression {
    fn describe(&self, node: &str) -> String {
        let listed_offset = match self.listed_offset {
            Some(offset) => format!("offset {offset}"),
            None => "no offset".to_owned(),
        };
        format!(
            "{node} acknowledged the commit of offset {} for key {} at {}, but listed \
             {listed_offset} at {}",
            self.commit.offset,
            self.key,
            format_seconds(self.commit.acknowledged_at.unwrap_or_default()),
            format_seconds(self.at)
        )
    }
}

pub(super) struct LostCommits {
    /// After a node acknowledges a commit, it may keep listing the previous offset for this long.
    grace_period: Duration,
    /// Replication can reorder two commits that are at most this far apart in time. The older commit may then overwrite
    /// the newer one.
    reordering_window: Duration,
    pending: BTreeMap<RequestId, PendingRequest>,
    commits: foldhash::HashMap<String, Vec<Commit>>,
    /// For each node, the number of regressions and the first regression.
    regressions: BTreeMap<usize, (u64, Regression)>,
}

impl LostCommits {
    pub(super) fn new(settings: &Settings) -> LostCommits {
        // A single node neither forwards nor replicates commits, so it needs no time for either. In a larger cluster,
        // add two round trips (four times the one-way latency).
        let allowed_time = |time: Duration| match settings.nodes.len() {
            1 => Duration::ZERO,
            _ => time.saturating_add(settings.latency.saturating_mul(4)),
        };
        LostCommits {
            grace_period: allowed_time(FORWARDING_TIME),
            reordering_window: allowed_time(REPLICATION_TIME),
            pending: BTreeMap::new(),
            commits: foldhash::HashMap::default(),
            regressions: BTreeMap::new(),
        }
    }

    /// Returns a node's first regression. `rows` holds the row of each request in the message table.
    pub(super) fn first_miss(
        &self,
        node: usize,
        rows: &BTreeMap<RequestId, usize>,
    ) -> Option<MissedCommit> {
        let (_, first) = self.regressions.get(&node)?;
        Some(MissedCommit {
            key: first.key.clone(),
            offset: first.commit.offset,
            requests: [first.commit.request_id, first.list_id].map(|id| rows[&id]),
        })
    }

    /// Records a request, and returns its ID if it concerns committed offsets.
    pub(super) fn record_request(
        &mut self,
        at: Duration,
        client: usize,
        node: usize,
        body: &str,
    ) -> Option<RequestId> {
        let (keys, msg_id) = match Message::parse(body) {
            Some(Message::CommitOffsets { offsets, msg_id }) => {
                // A client commits a negative offset only after a broken reply.
                for (key, &offset) in offsets.iter().filter(|(_, offset)| **offset >= 0) {
                    self.commits.entry(key.clone()).or_default().push(Commit {
                        request_id: (client, msg_id),
                        node: Some(node),
                        offset,
                        requested_at: at,
                        acknowledged_at: None,
                    });
                }
                (offsets.into_keys().collect(), msg_id)
            }
            Some(Message::ListCommittedOffsets { keys, msg_id }) => (keys, msg_id),
            _ => return None,
        };
        let id = (client, msg_id);
        self.pending
            .insert(id, PendingRequest { id, at, node, keys });
        Some(id)
    }

    pub(super) fn record_reply(&mut self, at: Duration, client: usize, body: &str) {
        let (id, listed_offsets) = match Message::parse(body) {
            Some(Message::CommitOffsetsOk { in_reply_to }) => (in_reply_to, None),
            Some(Message::ListCommittedOffsetsOk {
                offsets,
                in_reply_to,
            }) => (in_reply_to, Some(offsets)),
            _ => return,
        };
        let Some(request) = self.pending.remove(&(client, id)) else {
            return;
        };
        match listed_offsets {
            Some(offsets) => self.check_listing(&request, &offsets),
            None => self.acknowledge_commits(&request, at),
        }
    }

    /// Counts the regressions in the reply to a `list_committed_offsets` request.
    fn check_listing(&mut self, request: &PendingRequest, offsets: &BTreeMap<String, i64>) {
        for key in &request.keys {
            let listed_offset = offsets.get(key).copied();
            if let Some(regression) = self.find_regression(request, key, listed_offset) {
                let (count, _) = self
                    .regressions
                    .entry(request.node)
                    .or_insert((0, regression));
                *count += 1;
            }
        }
    }

    /// Marks the commits of a `commit_offsets` request as acknowledged.
    fn acknowledge_commits(&mut self, request: &PendingRequest, at: Duration) {
        for key in &request.keys {
            if let Some(commits) = self.commits.get_mut(key)
                && let Some(commit) = commits
                    .iter_mut()
                    .rfind(|commit| commit.request_id == request.id)
            {
                commit.acknowledged_at = Some(at);
            }
        }
    }

    /// Returns a regression if `listed_offset` is lower than expected. The expected offset for `key` comes from the
    /// last commit that the same node acknowledged. Commits that are still within their `grace_period` are ignored.
    fn find_regression(
        &self,
        list_request: &PendingRequest,
        key: &str,
        listed_offset: Option<i64>,
    ) -> Option<Regression> {
        let commits = self.commits.get(key)?;
        let commit = commits.iter().rfind(|commit| {
            let is_past_grace_period =
                |at: Duration| at.saturating_add(self.grace_period) < list_request.at;
            commit.node == Some(list_request.node)
                && commit.acknowledged_at.is_some_and(is_past_grace_period)
        })?;
        // An unexpectedly low offset is acceptable if it could come from another commit. A client may commit a lower
        // offset than before, and the node may then keep either the highest offset or the latest offset.
        let explains_listed_offset = |other: &Commit| {
            let is_recent =
                |at: Duration| at.saturating_add(self.reordering_window) >= commit.requested_at;
            Some(other.offset) == listed_offset && other.acknowledged_at.is_none_or(is_recent)
        };
        let is_too_low = listed_offset.is_none_or(|offset| offset < commit.offset);
        if !is_too_low || commits.iter().any(explains_listed_offset) {
            return None;
        }
        Some(Regression {
            list_id: list_request.id,
            key: key.to_owned(),
            commit: commit.clone(),
            listed_offset,
            at: list_request.at,
        })
    }

    /// Excludes a killed node's commits from the check. No challenge requires committed offsets to survive a crash.
    pub(super) fn forget_node(&mut self, node: usize) {
        for commit in self.commits.values_mut().flatten() {
            if commit.node == Some(node) {
                commit.node = None;
            }
        }
    }
}

impl Observer for LostCommits {
    fn observe(&mut self, event: Event<'_>) {
        match event {
            Event::Sent(sent) => {
                let src = sent.src.id.index();
                let dest = sent.dest.id.index();
                match sent.roles() {
                    (Role::Client, Role::Node) => {
                        self.record_request(sent.at, src, dest, sent.body);
                    }
                    (Role::Node, Role::Client) => self.record_reply(sent.at, dest, sent.body),
                    _ => {}
                }
            }
            Event::NodeDown(node) => self.forget_node(node),
            _ => {}
        }
    }
}

impl Audit for LostCommits {
    /// Returns a warning for each node that had a regression.
    ///
    /// A node is skipped if a fault could explain its first regression, that is, if a fault was active between the
    /// commit and the list request. During a fault, the node may get the offset from a stale replica or a deposed
    /// leader. The check tolerates this, because the only consequence is that consumers read some messages again.
    fn violations(&self, run: &CompletedRun<'_>) -> Vec<Warning> {
        let nodes = &run.settings.nodes;
        let mut warnings = Vec::new();
        for (&node, (count, first)) in &self.regressions {
            let overlaps =
                |fault: &FaultInterval| fault.overlaps(first.commit.requested_at, first.at);
            let is_explained_by_fault = nodes.len() > 1 && run.faults.iter().any(overlaps);
            if !is_explained_by_fault {
                warnings.push(Warning {
                    kind: WarningKind::CommittedOffsetLost,
                    node: Some(nodes[node].clone()),
                    count: *count,
                    first: first.describe(&nodes[node]),
                    subject: Box::new(
                        Subject::default()
                            .with_key(&first.key.as_str().into())
                            .with_times(first.commit.acknowledged_at)
                            .with_times([first.at]),
                    ),
                });
            }
        }
        warnings
    }
}
