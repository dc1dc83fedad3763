//! Detects deadlocks. In a deadlock, nodes wait for each other's replies, and their clients' requests time out.
//!
//! `deadlock` considers only requests that have a `msg_id`, and only client timeouts after the last fault. A node that
//! has sent a new message to another node in the last 3 s is not blocked. Nor is one whose peer is still answering
//! its earlier requests.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;
use std::time::Duration;

use super::Link;
use crate::cluster::net::Body;
use crate::history::Process;
use crate::run::check::silence::is_answered;
use crate::run::check::stats::NEVER_OK;
use crate::run::warning::{Subject, Warning, WarningKind, format_seconds, short_excerpt};
use crate::run::workload::CompletedRun;

/// A node must have waited at least this long to be suspected of a deadlock. A correct node can wait longer, for example
/// for an election or for a lease to expire, so the recovery check decides.
const MIN_WAIT: Duration = Duration::from_secs(3);

/// The maximum number of unanswered requests to remember per link. A *link* is a `[sender, receiver]` pair. A small
/// number is enough, because a warning mentions only the oldest request on each link.
const MAX_REQUESTS_PER_LINK: usize = 32;

/// A request that was delivered but has not been answered.
struct Request {
    id: u64,
    delivered_at: Duration,
    body: Body,
}

/// Tracks which nodes are waiting for replies from which other nodes.
#[derive(Default)]
pub(super) struct WaitForGraph {
    /// The unanswered requests on each link, oldest first. When a request is answered, it is removed together with all
    /// older requests.
    requests: BTreeMap<Link, VecDeque<Request>>,
    /// For each sending node, the delivery time of its latest new message. Retries and heartbeats do not count as new
    /// messages.
    last_progress: BTreeMap<usize, Duration>,
    /// The time of the latest reply to a request on each link.
    last_replies: BTreeMap<Link, Duration>,
}

impl WaitForGraph {
    pub(super) fn record_progress(&mut self, at: Duration, node: usize) {
        self.last_progress.insert(node, at);
    }

    pub(super) fn record_delivery(&mut self, at: Duration, link: Link, id: u64, body: &Body) {
        let requests = self.requests.entry(link).or_default();
        if requests.len() < MAX_REQUESTS_PER_LINK {
            requests.push_back(Request {
                id,
                delivered_at: at,
                body: body.clone(),
            });
        }
    }

    pub(super) fn record_reply(&mut self, at: Duration, link: Link, id: u64) {
        self.last_replies.insert(link, at);
        let Some(requests) = self.requests.get_mut(&link) else {
            return;
        };
        match requests.iter().position(|request| request.id == id) {
            Some(position) => drop(requests.drain(..=position)),
            // The queue is full, so the reply may belong to a later request that was never stored. All stored requests
            // are older than that request, so remove them all.
            None if requests.len() == MAX_REQUESTS_PER_LINK => requests.clear(),
            None => {}
        }
    }

    pub(super) fn forget_node(&mut self, node: usize) {
        self.requests.retain(|link, _| !link.contains(&node));
    }

    /// Returns the oldest unanswered request of each link on which that request had waited for at
    /// least `MIN_WAIT` by `end`, with no other reply in that time.
    fn long_waits(&self, end: Duration) -> BTreeMap<Link, &Request> {
        self.requests
            .iter()
            .filter_map(|(link, requests)| Some((*link, requests.front()?)))
            .filter(|(link, request)| {
                let last_reply = self.last_replies.get(link).copied().unwrap_or_default();
                request.delivered_at.max(last_reply) + MIN_WAIT <= end
            })
            .collect()
    }

    /// Reports the shortest cycle of waiting nodes as a deadlock. Returns `None` if there is no cycle.
    pub(super) fn finding(&self, run: &CompletedRun<'_>) -> Option<Warning> {
        let mut waits = self.long_waits(run.ended_at);
        if waits.is_empty() {
            return None;
        }
        let candidates = nodes_with_client_timeouts(run);
        // A node that keeps sending new messages is not blocked, even if some of its earlier requests are unanswered.
        let is_blocked = |node: &usize| {
            self.last_progress
                .get(node)
                .is_none_or(|at| *at + MIN_WAIT <= run.ended_at)
        };
        waits.retain(|[from, _], _| candidates.contains(from) && is_blocked(from));
        let cycles = candidates
            .iter()
            .filter_map(|&node| shortest_cycle(&waits, node));
        let cycle = cycles.min_by_key(Vec::len)?;
        let descriptions = cycle.iter().map(|link| {
            let request = waits[link];
            let [from, to] = link.map(|node| &run.settings.nodes[node]);
            // The messages do not show whether the sender has given up.
            format!(
                "{to} has not answered {}, which it received from {from} at {}",
                short_excerpt(&request.body),
                format_seconds(request.delivered_at)
            )
        });
        Some(Warning {
            kind: WarningKind::Deadlock,
            node: None,
            count: 1,
            first: descriptions.collect::<Vec<_>>().join(", and "),
            subject: Box::new(
                Subject::of_nodes(cycle.iter().map(|&[_, to]| &run.settings.nodes[to]))
                    .with_times(cycle.iter().map(|link| waits[link].delivered_at)),
            ),
        })
    }
}

/// Returns the nodes that stopped answering some type of client request. On such a node, the requests of that type
/// began to time out after the last fault, and kept timing out until the end of the run. These timeouts must span at
/// least `MIN_WAIT`.
fn nodes_with_client_timeouts(run: &CompletedRun<'_>) -> BTreeSet<usize> {
    let last_fault_end = run
        .faults
        .iter()
        .map(|fault| fault.to)
        .max()
        .unwrap_or_default();
    // Maps a node and an operation type (`f`) to the current streak of timeouts. A streak lasts
    // from the invocation of its first request until its latest timeout. Operation types that are
    // not expected to succeed (`NEVER_OK`) are ignored.
    let mut unanswered: BTreeMap<(&str, &str), Range<Duration>> = BTreeMap::new();
    for (invocation, completion) in run.history.pairs() {
        let Process::Client(process) = invocation.process else {
            continue;
        };
        let Some((node, completion)) = run.settings.node_of(process).zip(completion) else {
            continue;
        };
        if is_answered(completion) {
            unanswered.remove(&(node, &*invocation.f));
        } else if invocation.time >= last_fault_end && !NEVER_OK.contains(&&*invocation.f) {
            let streak = unanswered
                .entry((node, &*invocation.f))
                .or_insert(invocation.time..completion.time);
            streak.end = completion.time;
        }
    }
    unanswered.retain(|_, streak| streak.start + MIN_WAIT <= streak.end);
    let position = |name: &str| run.settings.nodes.iter().position(|node| node == name);
    unanswered
        .keys()
        .filter_map(|(node, _)| position(node))
        .collect()
}

/// Returns the links of the shortest cycle through the node `start`. Uses breadth-first search.
fn shortest_cycle(waits: &BTreeMap<Link, &Request>, start: usize) -> Option<Vec<Link>> {
    let mut visited = BTreeSet::new();
    let mut paths = VecDeque::from([(start, Vec::new())]);
    while let Some((node, path)) = paths.pop_front() {
        for (&link, _) in waits.range([node, 0]..=[node, usize::MAX]) {
            let [_, peer] = link;
            if visited.insert(peer) {
                let extended_path = [&path[..], &[link]].concat();
                if peer == start {
                    return Some(extended_path);
                }
                paths.push_back((peer, extended_path));
            }
        }
    }
    None
}
