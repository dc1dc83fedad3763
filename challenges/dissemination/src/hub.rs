//! Chooses this node's hub, the center of its star, without coordination. A node *follows* its hub, and a hub *serves*
//! its followers by sending them periodic batches, called rounds.
//!
//! A cluster consists of one or more groups of nodes, and all nodes are in one fixed order. This node's hub is the
//! first reachable node in its group. Every node decides for itself which nodes are reachable (see
//! [`crate::failover`]), and nodes that can reach each other soon agree on a hub, even during a partition. A group's
//! hub in turn follows the first reachable hub of another group. The hub that follows no other hub is the *root*.
//!
//! A node normally follows a node that precedes it in the order. Nodes can disagree about reachability, however. A node
//! that cannot reach any preceding node may follow a *bridge*: a later node that can still reach one of them. The
//! bridge then serves this node while following its own hub, which joins two stars. In both cases the chain of hubs
//! leads to a node that precedes this one, so hubs never form a cycle.

use crate::log::Item;
use crate::star::{Level, StarNode};

impl<T: Item> StarNode<T> {
    /// Returns the hub that this node follows. A node is its own hub if it can reach neither a preceding node nor a
    /// bridge.
    pub(crate) fn hub(&self) -> usize {
        self.hub
    }

    /// Chooses the hub again after this node's view of its peers has changed.
    pub(crate) fn choose_hub(&mut self) {
        let is_reachable = |&peer: &usize| !self.links[peer].is_suspected();
        let find_bridge = || {
            self.links
                .peers_with_link_state()
                .find(|&peer| self.is_bridge(peer))
        };
        let preceding_node = self.groups.candidates(self.me).find(is_reachable);
        let hub = preceding_node.or_else(find_bridge).unwrap_or(self.me);
        if hub == self.hub {
            return;
        }
        let was_hub = self.is_hub();
        self.hub = hub;
        if self.is_hub() && !was_hub {
            // This node has just become a hub. From now on it sends new items directly to the other hubs. They get the
            // older items by way of the hub that this node follows.
            self.exchange.sent_version = self.logs.version();
        }
        let direct_upto = self.logs.direct_upto(self.origin);
        if hub != self.me && direct_upto > 0 {
            // Do not resend this node's items to the new hub: they have already been sent directly to every node.
            self.links[hub]
                .outgoing
                .in_flight
                .raise(self.origin, direct_upto);
        }
    }

    /// Returns whether this node is the hub of its group, or of the reachable part of the group.
    pub(crate) fn is_hub(&self) -> bool {
        self.hub == self.me || !self.groups.in_same_group(self.hub, self.me)
    }

    /// Returns whether this node is a hub other than the root, so that it follows the hub of another group.
    pub(crate) fn is_non_root_hub(&self) -> bool {
        self.groups.has_multiple_groups() && self.is_hub() && self.hub != self.me
    }

    /// Returns whether the peer is a bridge. A bridge comes after this node in the order, but its hub comes before this
    /// node. This node must suspect that hub (consider it unreachable), and the bridge must have reported following the
    /// hub after the suspicion began.
    fn is_bridge(&self, peer: usize) -> bool {
        let link = &self.links[peer];
        let hub = self.hub_of(peer);
        let precedes = |a, b| self.groups.precedes(a, b);
        if precedes(peer, self.me) || !precedes(hub, self.me) || link.is_suspected() {
            return false;
        }
        let suspicion = self.links[hub].suspicion();
        suspicion.is_some_and(|suspicion| {
            link.hub_reported_at
                .is_some_and(|reported_at| reported_at >= suspicion.since)
        })
    }

    /// Records that a peer's reachability or some node's hub has changed. Such a change can affect the timers of every
    /// link.
    pub(crate) fn record_topology_change(&mut self) {
        self.timers.invalidate_all();
        self.has_new_neighbors = true;
        self.group_rounds.idle_at_version = None;
        self.hub_rounds.idle_at_version = None;
    }

    /// Returns the peers to which this node sends rounds. `level` selects the peers in its own group or those in other
    /// groups.
    pub(crate) fn served_peers(&self, level: Level) -> Box<dyn Iterator<Item = usize> + '_> {
        let is_served = move |peer: &usize| *peer != self.me && self.serves(*peer);
        // A node that is not a hub serves only the peers that have reported following it.
        let known_peers = self.links.peers_with_link_state();
        let known_peers = known_peers.filter(move |&peer| self.level_of(peer) == level);
        match level {
            Level::Group if self.is_hub() => {
                Box::new(self.groups.members(self.me).filter(is_served))
            }
            Level::Hubs if self.hub == self.me => {
                let known_peers = known_peers.filter(move |&peer| !self.groups.is_first(peer));
                let first_nodes = self.groups.first_nodes();
                let other_hubs = first_nodes.filter(move |&peer| self.level_of(peer) == level);
                Box::new(other_hubs.chain(known_peers).filter(is_served))
            }
            _ => Box::new(known_peers.filter(is_served)),
        }
    }

    /// Returns whether this node sends its rounds to the peer.
    pub(crate) fn serves(&self, peer: usize) -> bool {
        !self.links[peer].is_suspected() && self.is_responsible_for(peer)
    }

    /// Returns whether the peer is a neighbor in the star: this node's hub, or a peer that this node serves.
    pub(crate) fn is_neighbor(&self, peer: usize) -> bool {
        peer == self.hub() || self.serves(peer)
    }

    /// Returns whether this node would serve the peer if the peer were reachable. A node serves its followers. A hub
    /// also serves peers that may not have noticed yet that their own hub is unreachable.
    pub(crate) fn is_responsible_for(&self, peer: usize) -> bool {
        let link = &self.links[peer];
        let hub = self.hub_of(peer);
        if hub == self.me {
            return peer != self.hub();
        }
        let precedes = |a, b| self.groups.precedes(a, b);
        let may_replace_peer_hub = match self.level_of(peer) {
            Level::Group => self.is_hub(),
            Level::Hubs => self.hub == self.me && self.groups.is_first(peer),
        };
        if !may_replace_peer_hub || precedes(peer, self.me) || !precedes(hub, self.me) {
            return false;
        }
        let suspicion = self.links[hub].suspicion();
        suspicion.is_some_and(|suspicion| {
            link.hub_reported_at
                .is_none_or(|reported_at| reported_at < suspicion.since)
        })
    }
}
