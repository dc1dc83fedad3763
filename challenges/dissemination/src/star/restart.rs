//! Layer 5: restarts. A node keeps everything in memory, so it restarts empty, while its peers still believe that it has
//! their values.
//!
//! Each start of a node is a new *incarnation*, with a random number. Every message names the incarnations of both its
//! sender and its receiver, and versions and timestamps are valid only for that pair. A node that sees a new incarnation
//! resets its link, so its next delta covers everything. These are the two rules of the lesson's `Link::record`, and
//! `Star::receive_on_link` applies them.
//!
//! In an idle cluster, no message would reveal a restart, because there are no heartbeats. A new node therefore sends a
//! *hello*, which asks for an answer, to each neighbor that has not reported what it holds. A hello carries new values.
//! If it only listed them, the first value after the node's wait for its cluster would take another round trip.

use std::collections::BTreeMap;

use tokio::time::Instant;

use super::message::Header;
use crate::timing::STARTUP;

/// The incarnations of this node and its peers.
pub(crate) struct Incarnations {
    own: u32,
    peers: BTreeMap<usize, u32>,
}

impl Incarnations {
    pub(crate) fn new(own: u32) -> Self {
        Self {
            own,
            peers: BTreeMap::new(),
        }
    }

    /// Returns the incarnation that a peer named in its last message.
    pub(crate) fn of(&self, peer: usize) -> Option<u32> {
        self.peers.get(&peer).copied()
    }

    /// Names both incarnations in a message to `peer`.
    pub(crate) fn stamp(&self, peer: usize, head: &mut Header) {
        head.from = self.own;
        head.to = self.of(peer);
    }

    /// Records the sender's incarnation, and returns whether it has changed. A delayed message from before a restart
    /// looks like another restart, which costs a needless reset but does no harm.
    pub(crate) fn record_sender(&mut self, peer: usize, head: &Header) -> bool {
        self.peers
            .insert(peer, head.from)
            .is_some_and(|previous| previous != head.from)
    }

    /// Returns whether a message was meant for an earlier incarnation of this node, and if so, removes the fields that
    /// are not valid for this one. Its values are still valid, but its delta may omit values that this node has lost.
    pub(crate) fn strip_if_outdated(&self, head: &mut Header) -> bool {
        let is_outdated = head.to.is_some_and(|incarnation| incarnation != self.own);
        if is_outdated {
            head.versions = None;
            head.ack = 0;
            head.echo = None;
        }
        is_outdated
    }
}

/// Returns when a node that started at `started_at` sends its hello to its hub, or to a leaf. A hub waits longer,
/// because if the whole cluster has just started, the hellos of its leaves are on their way.
pub(crate) fn hello_at(started_at: Instant, is_to_hub: bool) -> Instant {
    started_at + if is_to_hub { STARTUP } else { 2 * STARTUP }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header(from: u32, to: Option<u32>) -> Header {
        Header {
            from,
            to,
            versions: Some((3, 4)),
            ack: 9,
            echo: Some((500, 0)),
            ..Header::default()
        }
    }

    #[test]
    fn only_a_changed_incarnation_is_a_restart() {
        let mut incarnations = Incarnations::new(7);
        let restarts = [1, 1, 2].map(|sender| incarnations.record_sender(0, &header(sender, None)));
        assert_eq!(restarts, [false, false, true]);
    }

    #[test]
    fn message_for_an_earlier_incarnation_acknowledges_and_covers_nothing() {
        let incarnations = Incarnations::new(7);
        assert!(!incarnations.strip_if_outdated(&mut header(1, None)));
        assert!(!incarnations.strip_if_outdated(&mut header(1, Some(7))));
        let mut head = header(1, Some(6));
        assert!(incarnations.strip_if_outdated(&mut head));
        assert_eq!((head.versions, head.ack, head.echo), (None, 0, None));
    }
}
