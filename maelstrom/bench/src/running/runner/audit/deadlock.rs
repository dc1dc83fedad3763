//! Detects deadlocks: nodes that wait for each other's replies while their clients time out.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use super::{CompletedRun, Finding, Link, WarningKind, format_seconds, short_excerpt};
use crate::check::silence::is_answered;
use crate::check::stats::NEVER_OK;
use crate::history::Process;
use crate::net::Body;

/// The minimum time that a node must wait to be considered deadlocked. Correct nodes also wait for elections and lease
/// expiries, but not this long.
const MIN_WAIT: Duration = Duration::from_secs(3);

/// The maximum number of unanswered requests kept per link (a sender and a receiver). Only the oldest request is
/// reported.
const MAX_REQUESTS_PER_LINK: usize = 32;

/// A request that was delivered but has not been answered.
struct Request {
    id: u64,
    at: Duration,
    body: Body,
}

#[derive(Default)]
pub(super) struct WaitForGraph {
    /// For each link, the requests that were delivered after the last answered request.
    requests: BTreeMap<Link, VecDeque<Request>>,
    /// For each node, the time at which a new message from that node was last delivered. Retries and heartbeats do not
    /// count as new.
    last_progress: BTreeMap<usize, Duration>,
}

impl WaitForGraph {
    pub fn record_progress(&mut self, at: Duration, node: usize) {
        self.last_progress.insert(node, at);
    }

    pub fn record_delivery(&mut self, at: Duration, link: Link, id: u64, body: &Body) {
        let requests = self.requests.entry(link).or_default();
        if requests.len() < MAX_REQUESTS_PER_LINK {
            requests.push_back(Request {
                id,
                at,
                body: body.clone(),
            });
        }
    }

    pub fn record_reply(&mut self, link: Link, id: u64) {
        let Some(requests) = self.requests.get_mut(&link) else {
            return;
        };
        match requests.iter().position(|request| request.id == id) {
            Some(position) => drop(requests.drain(..=position)),
            // The reply may belong to a later request that did not fit into the queue.
            None if requests.len() == MAX_REQUESTS_PER_LINK => requests.clear(),
            None => {}
        }
    }

    pub fn forget_node(&mut self, node: usize) {
        self.requests.retain(|link, _| !link.contains(&node));
    }

    /// Returns a finding that describes the shortest cycle in the wait-for graph, if there is a cycle.
    pub fn finding(&self, run: &CompletedRun<'_>) -> Option<Finding> {
        let oldest_requests = self
            .requests
            .iter()
            .filter_map(|(link, requests)| Some((*link, requests.front()?)));
        let mut waits: BTreeMap<Link, &Request> = oldest_requests
            .filter(|(_, request)| request.at + MIN_WAIT <= run.ended_at)
            .collect();
        if waits.is_empty() {
            return None;
        }
        let candidates = stuck_nodes(run);
        // A node that keeps sending new messages is not blocked, even if earlier requests are unanswered.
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
            let (request, [from, to]) = (waits[link], link.map(|node| &run.settings.nodes[node]));
            format!(
                "{from} has waited since {} for {to} to answer {}",
                format_seconds(request.at),
                short_excerpt(&request.body)
            )
        });
        Some(Finding {
            kind: WarningKind::Deadlock,
            node: None,
            count: 1,
            text: descriptions.collect::<Vec<_>>().join(", and "),
        })
    }
}

/// Returns the nodes that stopped answering some type of client request: after the last fault, all requests of that
/// type timed out for at least `MIN_WAIT`, and none was answered later.
fn stuck_nodes(run: &CompletedRun<'_>) -> BTreeSet<usize> {
    let last_fault_end = run
        .faults
        .iter()
        .map(|fault| fault.to)
        .max()
        .unwrap_or_default();
    // For each node and operation type (`f`), the invocation time of the first unanswered request and the time of the
    // latest timeout.
    let mut unanswered: BTreeMap<(&str, &str), (Duration, Duration)> = BTreeMap::new();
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
            let span = unanswered.entry((node, &*invocation.f));
            span.or_insert((invocation.time, completion.time)).1 = completion.time;
        }
    }
    unanswered.retain(|_, (from, to)| *from + MIN_WAIT <= *to);
    let position = |name: &str| run.settings.nodes.iter().position(|node| node == name);
    unanswered
        .keys()
        .filter_map(|(node, _)| position(node))
        .collect()
}

/// Returns the links of the shortest cycle through `start`, found by breadth-first search.
fn shortest_cycle(waits: &BTreeMap<Link, &Request>, start: usize) -> Option<Vec<Link>> {
    let mut visited = BTreeSet::new();
    let mut paths = VecDeque::from([(start, Vec::new())]);
    while let Some((node, path)) = paths.pop_front() {
        for (&link, _) in waits.range([node, 0]..=[node, usize::MAX]) {
            if visited.insert(link[1]) {
                let extended_path = [&path[..], &[link]].concat();
                if link[1] == start {
                    return Some(extended_path);
                }
                paths.push_back((link[1], extended_path));
            }
        }
    }
    None
}
