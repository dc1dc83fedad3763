//! One node's logs, and the two ways in which they are replicated: a fast protocol, and anti-entropy behind it.

use tokio::time::Instant;

use crate::anti_entropy::AntiEntropy;
use crate::direct::Direct;
use crate::gossip::Gossip;
use crate::logs::{Item, Logs, Origin};
use crate::protocol::Protocol;
use crate::reassembly::Reassembly;
use crate::scale::{Grouped, MAX_STAR_SIZE};
use crate::star::Star;
use crate::windows::Windows;

/// The whole state of a node. It has no clock and no network, so a test can drive it directly.
pub(crate) struct Replica<T: Item> {
    pub(crate) origin: Origin,
    pub(crate) logs: Logs<T>,
    node_count: usize,
    protocol: Box<dyn Protocol<T>>,
    anti_entropy: AntiEntropy,
    reassembly: Reassembly<T>,
}

impl<T: Item> Replica<T> {
    pub(crate) fn new(origin: Origin, node_count: usize, windows: Windows, now: Instant) -> Self {
        let star = || {
            Star::new(
                origin.node,
                node_count,
                origin.incarnation,
                windows.round,
                now,
            )
        };
        let protocol: Box<dyn Protocol<T>> = match windows.direct {
            None if node_count <= MAX_STAR_SIZE => Box::new(star()),
            None => Box::new(Grouped::new(origin, node_count, windows.round, now)),
            Some(window) => Box::new(Direct::new(star(), origin, node_count, window)),
        };
        Self {
            origin,
            logs: Logs::new(),
            node_count,
            protocol,
            reassembly: Reassembly::new(),
            anti_entropy: AntiEntropy::new(origin.node, node_count, windows.round, now),
        }
    }

    pub(crate) fn publish(&mut self, value: T, now: Instant) {
        self.logs.push(self.origin, value);
        self.protocol.on_new_values(&self.logs, now);
    }

    /// Handles a message, and returns the values that are new to this node. Ignores values from outside the cluster.
    pub(crate) fn receive(
        &mut self,
        from: usize,
        mut gossip: Gossip<T>,
        now: Instant,
    ) -> Vec<(Origin, T)> {
        gossip.runs.retain(|run| run.origin.node < self.node_count);
        self.reassembly.receive(from, &mut gossip, &self.logs);
        let Some(step) = gossip.anti_entropy.take() else {
            return self.protocol.on_gossip(from, gossip, &mut self.logs, now);
        };
        let values = self
            .anti_entropy
            .receive(from, step, gossip.runs, &mut self.logs, now);
        if !values.is_empty() {
            // Other nodes probably lack them too.
            self.protocol.on_new_values(&self.logs, now);
        }
        values
    }

    /// Does everything that is due, and returns the outgoing messages with their receivers.
    pub(crate) fn poll(&mut self, now: Instant) -> Vec<(usize, Gossip<T>)> {
        let mut outgoing = self.protocol.poll_gossip(&self.logs, now);
        for (peer, gossip) in &mut outgoing {
            if let Some(head) = &mut gossip.head {
                head.waiting = self.reassembly.progress(*peer, &self.logs);
            }
        }
        outgoing.extend(self.anti_entropy.poll(&self.logs, now));
        // A malformed message can name a node that does not exist.
        outgoing.retain(|&(peer, _)| peer < self.node_count);
        outgoing
    }

    /// Returns when to poll next if no event occurs, or `None` if the cluster has no other node.
    pub(crate) fn next_deadline(&self) -> Option<Instant> {
        self.protocol
            .next_poll_at(&self.logs)
            .into_iter()
            .chain(self.anti_entropy.next_deadline())
            .min()
    }
}
