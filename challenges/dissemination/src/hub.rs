//! Chooses this node's hub. Items travel over a star topology, and the *hub* is the node at the center of the star. A
//! node *follows* its hub. A hub *serves* its followers by sending them periodic batches of items, called *rounds*.
//!
//! Nodes choose their hubs without coordination. A cluster consists of one or more groups of nodes, and all nodes are
//! ranked in one fixed order. Node n0 ranks highest. A node *precedes* all nodes that rank below it. A node's hub is
//! the highest-ranked reachable node in its group. Every node decides for itself which nodes are reachable (see
//! [`crate::failover`]). A node that appears unreachable is *suspected*. Nodes that can reach each other soon agree on
//! a hub, even during a partition.
//!
//! If there are several groups, the hubs form a second star. The center of that star is the *root*, the highest-ranked
//! reachable hub. The other hubs follow the root, and the root follows no other node.
//!
//! A node therefore normally chooses a preceding node as its hub. The exception arises when nodes disagree about
//! reachability. For example, suppose that n1 cannot reach n0, but n2 can reach both n0 and n1. Then n1 may follow n2,
//! which is called a *bridge*. The bridge serves n1 and keeps following n0, so it joins two stars.
//!
//! Hubs never form a cycle. A node follows either a higher-ranked node, or a bridge to a higher-ranked node. The chain
//! of hubs therefore always leads to a higher rank.

use crate::log::Item;
use crate::star::{Level, StarNode};

impl<T: Item> StarNode<T> {
    /// Returns the hub that this node follows. If this node can reach neither a preceding node nor a bridge, it is the
    /// root, and the result is its own index.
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
            // This node has just become the hub of its group, so from now on it sends new items directly to the other
            // hubs. Mark the older items as already sent, because the root relays them to those hubs.
            self.exchange.sent_version = self.logs.version();
        }
        let direct_upto = self.logs.direct_upto(self.origin);
        if hub != self.me && direct_upto > 0 {
            // This node has already sent its first `direct_upto` items directly to every node, bypassing the star. Mark
            // them as in flight, so that the new hub does not get them twice.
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

    /// Returns whether this node can use the peer as a bridge. The peer must be reachable and must rank below this
    /// node. The peer's hub must rank above this node, and this node must suspect that hub. Finally, the peer must
    /// still follow that hub, according to a message that arrived after the suspicion began.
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
        self.inter_hub_rounds.idle_at_version = None;
    }

    /// Returns the peers to which this node sends rounds. `Level::Group` selects the peers in this node's group, and
    /// `Level::Hubs` selects the peers in other groups.
    pub(crate) fn served_peers(&self, level: Level) -> Box<dyn Iterator<Item = usize> + '_> {
        let is_served = move |peer: &usize| *peer != self.me && self.serves(*peer);
        // An ordinary node (not a hub) serves a peer only if the peer has named this node as its hub. This node has
        // heard from every such peer, so it only needs to search `known_peers`.
        let known_peers = self.links.peers_with_link_state();
        let known_peers = known_peers.filter(move |&peer| self.level_of(peer) == level);
        match level {
            Level::Group if self.is_hub() => {
                Box::new(self.groups.nodes_in_group_of(self.me).filter(is_served))
            }
            Level::Hubs if self.hub == self.me => {
                // This node is the root. It may serve the known peers and the first node of every other group (that
                // group's default hub). Remove the first nodes from `known_peers` to avoid duplicates.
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

    /// Returns whether this node would serve the peer if the peer were reachable. A node serves its followers. If this
    /// node is a hub and suspects another hub, it also serves that hub's followers, because they may not have noticed
    /// the failure yet.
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
