//! Chooses this node's hub. Items travel over a star topology, and the *hub* is the node at the center of the star. A
//! node *follows* its hub. A hub *serves* its followers by sending them periodic batches of items, called *rounds*.
//!
//! Nodes choose their hubs without coordination. A cluster consists of one or more groups of nodes, and all nodes are
//! ranked in one fixed order. A node's hub is the first reachable node in its group. Every node decides for itself
//! which nodes are reachable (see [`crate::failover`]). A node that appears unreachable is *suspected*. Nodes that can
//! reach each other soon agree on a hub, even during a partition.
//!
//! If there are several groups, the hubs form a second star. Its center is the *root*, the earliest reachable hub in
//! the order. The other hubs follow the root, and the root follows no other node.
//!
//! A node therefore normally follows an earlier node in the order. The exception arises when nodes disagree about
//! reachability. For example, suppose that n1 cannot reach n0, but n2 can reach both n0 and n1. Then n1 may follow n2,
//! which is called a *bridge*. The bridge serves n1 and keeps following n0, so it joins two stars. With or without a
//! bridge, a node's chain of hubs leads to an earlier node, so hubs never form a cycle.

use crate::log::Item;
use crate::star::{Level, StarNode};

impl<T: Item> StarNode<T> {
    /// Returns the hub that this node follows. The root returns its own index. A node is the root if it can reach
    /// neither a preceding node nor a bridge.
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
            // This node has just become a hub, so from now on it sends new items directly to the other hubs. Mark the
            // older items as sent: they reach the other hubs through this node's own hub.
            self.exchange.sent_version = self.logs.version();
        }
        let direct_upto = self.logs.direct_upto(self.origin);
        if hub != self.me && direct_upto > 0 {
            // This node has already sent its first `direct_upto` items directly to every node. Mark them as in flight,
            // so that they are not sent to the new hub again.
            self.links[hub]
                .outgoing
                .in_flight
                .raise(self.origin, direct_upto);
        }
    }

    /// Returns whether this node is the hub of its group, or of the reachable part of the group. Such a node either is
    /// the root or follows a node in another group.
    pub(crate) fn is_hub(&self) -> bool {
        self.hub == self.me || !self.groups.in_same_group(self.hub, self.me)
    }

    /// Returns whether this node is a hub but not the root. Such a hub follows the hub of another group.
    pub(crate) fn is_non_root_hub(&self) -> bool {
        self.groups.has_multiple_groups() && self.is_hub() && self.hub != self.me
    }

    /// Returns whether this node can use the peer as a bridge. The peer must be reachable and must come after this node
    /// in the order. The peer's hub must come before this node, and this node must suspect that hub. Finally, the peer
    /// must have named that hub in a message that arrived after the suspicion began.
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

    /// Records a change in a peer's reachability or in any node's choice of hub. Such a change can affect every link,
    /// so this method invalidates all timers. It also clears `idle_at_version`, which caches the fact that no peer
    /// needs a round.
    pub(crate) fn record_topology_change(&mut self) {
        self.timers.invalidate_all();
        self.has_new_neighbors = true;
        self.group_rounds.idle_at_version = None;
        self.hub_rounds.idle_at_version = None;
    }

    /// Returns the peers to which this node sends rounds. `Level::Group` selects the peers in this node's group, and
    /// `Level::Hubs` selects the peers in other groups.
    pub(crate) fn served_peers(&self, level: Level) -> Box<dyn Iterator<Item = usize> + '_> {
        let is_served = move |peer: &usize| *peer != self.me && self.serves(*peer);
        // A node that is not a hub serves only the peers that have reported following it. All such peers have link
        // state, so they are in `known_peers`.
        let known_peers = self.links.peers_with_link_state();
        let known_peers = known_peers.filter(move |&peer| self.level_of(peer) == level);
        match level {
            Level::Group if self.is_hub() => {
                Box::new(self.groups.nodes_in_group_of(self.me).filter(is_served))
            }
            Level::Hubs if self.hub == self.me => {
                // This node is the root. Its candidates are the known peers plus the first node of every other group
                // (that group's default hub). Remove the first nodes from `known_peers` to avoid duplicates.
                let known_peers =
                    known_peers.filter(move |&peer| !self.groups.is_first_in_group(peer));
                let first_nodes = self.groups.first_nodes();
                let default_hubs = first_nodes.filter(move |&peer| self.level_of(peer) == level);
                Box::new(default_hubs.chain(known_peers).filter(is_served))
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
    /// also serves the followers of a hub that it suspects, because those peers may not have noticed the failure yet.
    pub(crate) fn is_responsible_for(&self, peer: usize) -> bool {
        let link = &self.links[peer];
        let hub = self.hub_of(peer);
        if hub == self.me {
            return peer != self.hub();
        }
        let precedes = |a, b| self.groups.precedes(a, b);
        let may_replace_peer_hub = match self.level_of(peer) {
            Level::Group => self.is_hub(),
            Level::Hubs => self.hub == self.me && self.groups.is_first_in_group(peer),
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
