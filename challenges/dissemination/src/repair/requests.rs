//! The one way in which values are repaired: a node asks another, and gets what it lacks.
//!
//! ```text
//!   ask: "I hold these values"  ──►
//!                               ◄──  answer: the values that it lacks, and "I hold these"
//! ```
//!
//! Both messages depend only on the logs, so it makes no difference what was lost, or who has restarted. An ask can also
//! carry values. A *ping* is an ask without the list, which only finds out who answers.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use crate::gossip::{Gossip, Sync};
use crate::logs::{Item, Logs, Run};
use crate::state::State;

/// A node's unanswered asks, at most one per peer.
#[derive(Default)]
pub(super) struct Requests(BTreeMap<usize, Request>);

/// An ask that is waiting for its answer.
pub(super) struct Request {
    timestamp: u64,
    sent_at: Instant,
    /// The version of the logs when the ask was sent.
    version: u64,
    pub(super) kind: Kind,
}

/// How much an ask is meant to achieve.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Ping,
    /// One ask and its answer, unless the peer is a neighbor or the partner.
    Once,
    /// One ask, and a second that carries what the peer lacks. Many nodes may help one leaf, so none sends it everything.
    Help,
    /// As many asks as it takes until neither node lacks anything.
    Complete,
}

impl Request {
    /// Returns whether the two nodes still lack any value that the other held during this request.
    pub(super) fn leaves_a_gap<T: Item>(&self, answer: &Sync, logs: &Logs<T>) -> bool {
        answer.holds.as_ref().is_some_and(|holds| {
            !logs.holds(holds)
                || logs.starts_since(0).any(|(origin, _)| {
                    holds.get(origin) < logs.highest_value_number_at(origin, self.version)
                })
        })
    }
}

impl Requests {
    /// Sends an ask that carries `runs`, in place of any earlier one.
    pub(super) fn ask<T: Item>(
        &mut self,
        peer: usize,
        kind: Kind,
        runs: Vec<Run<T>>,
        state: &mut State<T>,
        now: Instant,
    ) {
        let request = Request {
            timestamp: state.timestamp(now),
            sent_at: now,
            version: state.logs.version(),
            kind,
        };
        let sync = Sync {
            holds: (kind != Kind::Ping).then(|| state.logs.vector()),
            ask: Some(request.timestamp),
            ..Sync::default()
        };
        state.outbox.push((peer, Gossip::of(runs).with_sync(sync)));
        self.0.insert(peer, request);
    }

    pub(super) fn is_waiting_for(&self, peer: usize) -> bool {
        self.0.contains_key(&peer)
    }

    pub(super) fn cancel(&mut self, peer: usize) {
        self.0.remove(&peer);
    }

    /// Ends and returns the request with this timestamp, unless it has expired or has been replaced.
    pub(super) fn end(&mut self, peer: usize, timestamp: u64) -> Option<Request> {
        self.0
            .get(&peer)
            .filter(|request| request.timestamp == timestamp)?;
        self.0.remove(&peer)
    }

    /// Ends the requests that are overdue, and returns their peers.
    pub(super) fn expire(&mut self, timeout: Duration, now: Instant) -> Vec<usize> {
        let mut peers = Vec::new();
        self.0.retain(|&peer, request| {
            let is_overdue = request.sent_at + timeout <= now;
            if is_overdue {
                peers.push(peer);
            }
            !is_overdue
        });
        peers
    }

    pub(super) fn next_deadline(&self, timeout: Duration) -> Option<Instant> {
        let sent_at = self.0.values().map(|request| request.sent_at).min()?;
        Some(sent_at + timeout)
    }
}

/// Returns the values that the sender of a message lacks, as far as they fit into one message.
pub(super) fn lacked_by<T: Item>(sync: &Sync, logs: &Logs<T>) -> Vec<Run<T>> {
    let Some(holds) = &sync.holds else {
        return Vec::new();
    };
    let starts = logs
        .starts_since(0)
        .map(|(origin, _)| (origin, holds.get(origin).max(sync.waiting.get(origin))));
    logs.read_runs(starts)
}

/// Returns the answer to an ask. `is_served` says whether this node is in touch with its hub.
pub(super) fn answer<T: Item>(ask: &Sync, is_served: bool, logs: &Logs<T>) -> Gossip<T> {
    Gossip::of(lacked_by(ask, logs)).with_sync(Sync {
        holds: ask.holds.as_ref().map(|_| logs.vector()),
        answer: ask.ask,
        served: is_served,
        ..Sync::default()
    })
}
