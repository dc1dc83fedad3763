//! The protocol state of one node.
//!
//! The protocol is a state machine with no clock, network or tasks of its own. Its rules are methods of [`StarNode`],
//! with one module per rule. The crate documentation lists the modules in dependency order.
//!
//! Each publishing node, or *origin*, has a log of items, and every node keeps a copy of all logs. Nodes form a star
//! around a *hub*, which forwards their items in periodic batches called *rounds*. A node *follows* its hub, and a hub
//! *serves* its followers. A large cluster is divided into groups, each with its own hub.

use std::time::Duration;

use tokio::time::Instant;

use crate::Windows;
use crate::delta::SendState;
use crate::gossip::Gossip;
use crate::groups::Groups;
use crate::link::Links;
use crate::log::Item;
use crate::logs::Logs;
use crate::rtt::Rtt;
use crate::timers::Timers;
use crate::timetable::Timetable;
use crate::vector::Origin;

/// The time from startup until a node sends a *hello*, its first request for the items that other nodes hold. The hello
/// is canceled if the node hears from its hub before then, or if the node is the hub and hears from any node. Under
/// load a hello is thus not needed, because the first round is sent 300 ms after startup.
const HELLO_DELAY: Duration = Duration::from_millis(600);

/// The time from startup until a node probes (requests an answer from) the neighbors that it has not heard from. Its
/// neighbors are its hub and the nodes that it serves. If all nodes start together, their hellos have arrived by then,
/// unless a hop takes over 600 ms.
const NEIGHBOR_PROBE_DELAY: Duration = Duration::from_millis(1200);

/// The protocol state of one node in the star topology.
pub(crate) struct StarNode<T: Item> {
    pub(crate) me: usize,
    pub(crate) origin: Origin,
    pub(crate) windows: Windows,
    pub(crate) logs: Logs<T>,
    pub(crate) groups: Groups,
    /// The links to the other nodes, by node index.
    pub(crate) links: Links,
    pub(crate) timers: Timers,
    /// The hub that this node follows. See [`crate::hub`].
    pub(crate) hub: usize,
    pub(crate) start: Instant,
    /// The round-trip estimate over all links. It is the fallback for a link without samples.
    pub(crate) rtt: Rtt,
    pub(crate) uplink: Uplink,
    /// The rounds to this node's group, and those to the hubs of other groups.
    pub(crate) group_rounds: RoundState,
    pub(crate) hub_rounds: RoundState,
    pub(crate) exchange: ExchangeState,
    /// When this node next sends its items directly to all nodes, and the number of the last item sent that way.
    pub(crate) direct_send_at: Option<Instant>,
    pub(crate) direct_sent_upto: u64,
    /// When this node sends its hello, or `None` once the hello has been sent or canceled.
    pub(crate) hello_at: Option<Instant>,
    /// Whether the neighbors may have changed since this node last probed the silent ones.
    pub(crate) has_new_neighbors: bool,
    /// The number of consecutive hubs that have turned out to be unreachable.
    pub(crate) consecutive_hub_failures: u32,
    /// Messages that are ready to be sent, with their receivers.
    pub(crate) outgoing: Vec<(usize, Gossip<T>)>,
}

/// The state of sending items from this node to its hub.
#[derive(Default)]
pub(crate) struct Uplink {
    /// The time of the next message to the hub, or `None` if none is scheduled.
    pub(crate) send_at: Option<Instant>,
    /// The time at which the oldest unsent item arrived at this node.
    pub(crate) waiting_since: Option<Instant>,
    /// The hub's schedule of rounds, if it is known.
    pub(crate) timetable: Option<Timetable>,
}

/// The state of the rounds that carry items from this node to the nodes it serves.
#[derive(Default)]
pub(crate) struct RoundState {
    /// When the last scheduled round was sent, and the number of scheduled rounds so far.
    pub(crate) last_round_at: Option<Instant>,
    pub(crate) round_count: u32,
    /// The time of an extra round for items that missed the last round, or `None` if there are no such items.
    pub(crate) overdue_at: Option<Instant>,
    /// The version (change count) of the logs at the last check, if that check found that no peer needs a round. While
    /// the version stays the same, the peers need not be checked again. It is reset to `None` when a peer needs a round
    /// for another reason.
    pub(crate) idle_at_version: Option<u64>,
}

/// The state of a hub's exchange with the hubs of other groups. See [`crate::exchange`].
#[derive(Default)]
pub(crate) struct ExchangeState {
    /// The log version up to which this group's items have been sent directly to the other hubs.
    pub(crate) sent_version: u64,
    /// The current hubs of the groups that have failed over, meaning that a node other than the group's first node
    /// acts as a hub.
    pub(crate) failover_hubs: Vec<usize>,
}

/// The recipients of a round, which correspond to the two levels of the topology.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Level {
    /// The members of this node's group.
    Group,
    /// The hubs of other groups.
    Hubs,
}

impl<T: Item> StarNode<T> {
    pub(crate) fn new(
        me: usize,
        node_count: usize,
        incarnation: u32,
        windows: Windows,
        now: Instant,
    ) -> Self {
        let groups = Groups::new(node_count, windows);
        Self {
            me,
            origin: Origin {
                node: me,
                incarnation,
            },
            windows,
            logs: Logs::new(node_count),
            groups,
            links: Links::default(),
            timers: Timers::default(),
            hub: groups.default_hub(me),
            start: now,
            rtt: Rtt::default(),
            uplink: Uplink::default(),
            group_rounds: RoundState::default(),
            hub_rounds: RoundState::default(),
            exchange: ExchangeState::default(),
            direct_send_at: None,
            direct_sent_upto: 0,
            hello_at: (node_count > 1).then(|| now + HELLO_DELAY),
            has_new_neighbors: node_count > 1,
            consecutive_hub_failures: 0,
            outgoing: Vec::new(),
        }
    }

    /// Returns the time at which to probe silent neighbors, or `None` if the neighbors have not changed since the last
    /// such probe. Once [`NEIGHBOR_PROBE_DELAY`] has passed, the returned time is in the past, so the probes are due
    /// immediately.
    pub(crate) fn neighbor_probe_at(&self) -> Option<Instant> {
        self.has_new_neighbors
            .then(|| self.start + NEIGHBOR_PROBE_DELAY)
    }

    /// Returns all nodes but this one.
    pub(crate) fn peers(&self) -> impl Iterator<Item = usize> + use<T> {
        let me = self.me;
        (0..self.groups.node_count()).filter(move |&peer| peer != me)
    }

    /// Returns the highest item number that a peer will hold for an origin once all messages in flight have arrived,
    /// whether from this node or directly from the origin.
    pub(crate) fn expected_upto(&self, peer: usize, outgoing: &SendState, origin: Origin) -> u64 {
        let sent_upto = self.logs.upto_at(origin, outgoing.sent_version);
        let reported_or_in_flight_upto = outgoing
            .reported_items
            .get(origin)
            .max(outgoing.in_flight.get(origin));
        let direct_upto = if !outgoing.direct_may_be_lost && self.is_sent_directly(origin, peer) {
            self.logs.direct_upto(origin)
        } else {
            0
        };
        sent_upto.max(reported_or_in_flight_upto).max(direct_upto)
    }

    /// Returns whether an origin's items reach a peer without passing through this node: directly from the origin, or
    /// from the hub of the origin's group to the other hubs.
    fn is_sent_directly(&self, origin: Origin, peer: usize) -> bool {
        if self.windows.direct.is_some() {
            // The one exception: this node's own items reach its hub in ordinary gossip, not as direct sends.
            return (origin, peer) != (self.origin, self.hub);
        }
        let in_same_group = |a, b| self.groups.in_same_group(a, b);
        !in_same_group(peer, self.me)
            && !in_same_group(origin.node, self.me)
            && !in_same_group(origin.node, peer)
    }

    /// Returns the round state for a level.
    pub(crate) fn rounds(&self, level: Level) -> &RoundState {
        match level {
            Level::Group => &self.group_rounds,
            Level::Hubs => &self.hub_rounds,
        }
    }

    /// Returns the mutable round state for a level.
    pub(crate) fn rounds_mut(&mut self, level: Level) -> &mut RoundState {
        match level {
            Level::Group => &mut self.group_rounds,
            Level::Hubs => &mut self.hub_rounds,
        }
    }

    /// Returns the level to which a peer belongs, relative to this node.
    pub(crate) fn level_of(&self, peer: usize) -> Level {
        if self.groups.in_same_group(peer, self.me) {
            Level::Group
        } else {
            Level::Hubs
        }
    }

    /// Returns the hub that a node follows, as far as this node knows.
    pub(crate) fn hub_of(&self, node: usize) -> usize {
        let default_hub = || self.groups.default_hub(node);
        self.links[node].hub.unwrap_or_else(default_hub)
    }

    /// Returns the number of items that a peer is missing from each origin, not counting items in flight.
    pub(crate) fn missing_item_counts(&self, peer: usize) -> impl Iterator<Item = u64> {
        let outgoing = &self.links[peer].outgoing;
        let changed_origins = self
            .logs
            .changed_since(outgoing.sent_version.max(outgoing.scanned_version));
        let missing_count = move |origin| {
            let upto = self.logs.upto(origin);
            upto.saturating_sub(self.expected_upto(peer, outgoing, origin))
        };
        changed_origins
            .map(missing_count)
            .filter(|&count| count > 0)
    }

    /// Returns whether the peer is missing any item that this node holds, not counting items in flight. A negative
    /// result is cached, so that the same changes are not scanned again.
    pub(crate) fn has_items_for(&mut self, peer: usize) -> bool {
        let has_items = self.missing_item_counts(peer).next().is_some();
        if !has_items && let Some(link) = self.links.get_allocated_mut(peer) {
            link.outgoing.scanned_version = self.logs.version();
        }
        has_items
    }

    /// Returns the round-trip time of a link, or the estimate over all links if this link has no samples.
    pub(crate) fn rtt(&self, peer: usize) -> Rtt {
        let link_rtt = self.links[peer].rtt;
        if link_rtt.mean().is_some() {
            link_rtt
        } else {
            self.rtt
        }
    }

    /// Returns the milliseconds since this node's start.
    pub(crate) fn elapsed_ms(&self, now: Instant) -> u64 {
        (now - self.start).as_millis() as u64
    }
}

/// Returns whether `deadline` is set and has been reached.
pub(crate) fn is_due(deadline: Option<Instant>, now: Instant) -> bool {
    deadline.is_some_and(|deadline| deadline <= now)
}
