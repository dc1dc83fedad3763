//! Tracks the next deadline of each link to a peer.
//!
//! A hub (a node that relays messages for its peers) can have many links, and an event usually changes only one link.
//! To save work, a link's deadline is recomputed only when that link changes.

use std::collections::{BTreeMap, BTreeSet};

use tokio::time::Instant;

/// A priority queue that holds the next deadline of each link. A link is identified by the node index of its peer.
#[derive(Default)]
pub(crate) struct Timers {
    /// The `(deadline, peer)` pairs, earliest first.
    queue: BTreeSet<(Instant, usize)>,
    by_peer: BTreeMap<usize, Instant>,
    /// The peers whose deadlines must be recomputed.
    stale: BTreeSet<usize>,
    /// Whether the deadlines of all peers must be recomputed.
    all_stale: bool,
}

impl Timers {
    /// Marks a link's deadline as stale.
    pub(crate) fn invalidate(&mut self, peer: usize) {
        self.stale.insert(peer);
    }

    /// Marks the deadlines of all links as stale.
    pub(crate) fn invalidate_all(&mut self) {
        self.all_stale = true;
    }

    /// Returns the peers whose deadlines are stale, or `None` if all deadlines are stale. Afterward, no deadline is
    /// marked as stale.
    pub(crate) fn take_stale(&mut self) -> Option<BTreeSet<usize>> {
        let stale = std::mem::take(&mut self.stale);
        (!std::mem::take(&mut self.all_stale)).then_some(stale)
    }

    /// Sets the deadline of a link, or clears it if `deadline` is `None`.
    pub(crate) fn set(&mut self, peer: usize, deadline: Option<Instant>) {
        let previous = match deadline {
            Some(deadline) => self.by_peer.insert(peer, deadline),
            None => self.by_peer.remove(&peer),
        };
        if let Some(previous) = previous {
            self.queue.remove(&(previous, peer));
        }
        self.queue.extend(deadline.map(|deadline| (deadline, peer)));
    }

    /// Returns the earliest deadline of any link.
    pub(crate) fn earliest_deadline(&self) -> Option<Instant> {
        self.queue.first().map(|(deadline, _)| *deadline)
    }

    /// Returns the peers whose deadlines have been reached, sorted by node index.
    pub(crate) fn due_peers(&self, now: Instant) -> Vec<usize> {
        let due_entries = self.queue.range(..=(now, usize::MAX));
        let mut peers: Vec<usize> = due_entries.map(|(_, peer)| *peer).collect();
        peers.sort_unstable();
        peers
    }
}
