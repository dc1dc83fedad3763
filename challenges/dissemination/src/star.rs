//! The protocol state of one node.
//!
//! The protocol is a state machine without clock, network or tasks. Its rules are methods of
//! [`Star`], one file per rule, and each file uses only those before it in the order of the crate's
//! documentation.

use std::time::Duration;

use tokio::time::Instant;

use crate::Windows;
use crate::delta::Outgoing;
use crate::gossip::Gossip;
use crate::groups::Groups;
use crate::link::Links;
use crate::log::Item;
use crate::logs::Logs;
use crate::rtt::Rtt;
use crate::timers::Timers;
use crate::timetable::Timetable;
use crate::vector::Origin;

/// How long after starting a node sends a hello, if it has not heard from its hub. A hub sends one if it has not heard
/// from any node. Under load, the first round arrives earlier, since it is sent 300 ms after the start.
const HELLO_AFTER: Duration = Duration::from_millis(600);

/// How long after starting a node greets the neighbors that it has not heard from. If all nodes start together, their
/// hellos have arrived by then, unless a hop takes over 600 ms.
const GREET_AFTER: Duration = Duration::from_millis(1200);

/// One node's part in the star.
pub(crate) struct Star<T: Item> {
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
    /// The round-trip time over all links, for links without samples.
    pub(crate) rtt: Rtt,
    pub(crate) uplink: Uplink,
    /// The rounds to this node's group, and those to the hubs of other groups.
    pub(crate) group_rounds: Rounds,
    pub(crate) hub_rounds: Rounds,
    pub(crate) exchange: Exchange,
    /// When this node next sends its items directly to all nodes, and the number of the last item sent that way.
    pub(crate) direct_at: Option<Instant>,
    pub(crate) direct_after: u64,
    /// When this node sends a hello, unless it receives a message first.
    pub(crate) hello_at: Option<Instant>,
    /// Whether the neighbors may have changed since this node last greeted them.
    pub(crate) has_new_neighbors: bool,
    /// The number of hubs that this node has lost in a row.
    pub(crate) hubs_lost: u32,
    /// Messages that are ready to be sent, with their receivers.
    pub(crate) outgoing: Vec<(usize, Gossip<T>)>,
}

/// The state of the items that wait to be sent up to the hub.
#[derive(Default)]
pub(crate) struct Uplink {
    /// The time at which items are sent to the hub, if there are any.
    pub(crate) send_at: Option<Instant>,
    /// The time at which the oldest of these items arrived here.
    pub(crate) waiting_since: Option<Instant>,
    pub(crate) timetable: Option<Timetable>,
}

/// The state of the rounds that carry items from this node to the nodes it serves.
#[derive(Default)]
pub(crate) struct Rounds {
    /// When the last scheduled round was sent, and the number of scheduled rounds so far.
    pub(crate) last_round: Option<Instant>,
    pub(crate) round_count: u32,
    /// The time at which an item that missed the last round should be sent.
    pub(crate) overdue_at: Option<Instant>,
    /// The log version at which no peer needed a round. It is cleared when a peer needs one again.
    pub(crate) idle_at_version: Option<u64>,
}

/// The state of a hub's exchange with the hubs of other groups. See [`crate::exchange`].
#[derive(Default)]
pub(crate) struct Exchange {
    /// The log version up to which this group's items have been sent directly to the other hubs.
    pub(crate) sent: u64,
    /// The hubs of every group that has a hub other than its first node.
    pub(crate) hubs: Vec<usize>,
}

/// The nodes to which a round goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Level {
    /// The members of this node's group.
    Group,
    /// The hubs of other groups.
    Hubs,
}

impl<T: Item> Star<T> {
    pub(crate) fn new(
        me: usize,
        count: usize,
        incarnation: u32,
        windows: Windows,
        now: Instant,
    ) -> Self {
        let groups = Groups::new(count, windows);
        Self {
            me,
            origin: Origin {
                node: me,
                incarnation,
            },
            windows,
            logs: Logs::new(count),
            groups,
            links: Links::default(),
            timers: Timers::default(),
            hub: groups.default_hub(me),
            start: now,
            rtt: Rtt::default(),
            uplink: Uplink::default(),
            group_rounds: Rounds::default(),
            hub_rounds: Rounds::default(),
            exchange: Exchange::default(),
            direct_at: None,
            direct_after: 0,
            hello_at: (count > 1).then(|| now + HELLO_AFTER),
            has_new_neighbors: count > 1,
            hubs_lost: 0,
            outgoing: Vec::new(),
        }
    }

    /// Returns the time at which this node greets its neighbors, if it has new ones.
    pub(crate) fn greet_at(&self) -> Option<Instant> {
        self.has_new_neighbors.then(|| self.start + GREET_AFTER)
    }

    /// Returns all nodes but this one.
    pub(crate) fn peers(&self) -> impl Iterator<Item = usize> + use<T> {
        let me = self.me;
        (0..self.groups.node_count()).filter(move |&peer| peer != me)
    }

    /// Returns the highest item number that a peer will hold for an origin once all messages in flight have arrived,
    /// whether from this node or directly from the origin.
    pub(crate) fn expected_upto(&self, peer: usize, outgoing: &Outgoing, origin: Origin) -> u64 {
        let sent_upto = self.logs.upto_at(origin, outgoing.sent);
        let extra_upto = outgoing
            .reported
            .get(origin)
            .max(outgoing.in_transit.get(origin));
        let direct_upto = if !outgoing.direct_may_be_lost && self.is_sent_directly(origin, peer) {
            self.logs.direct(origin)
        } else {
            0
        };
        sent_upto.max(extra_upto).max(direct_upto)
    }

    /// Returns whether an origin's items reach a peer without passing through this node: directly from the origin, or
    /// from the hub of the origin's group to the other hubs.
    fn is_sent_directly(&self, origin: Origin, peer: usize) -> bool {
        if self.windows.direct.is_some() {
            // This node's own items go to its hub in messages with a head.
            return (origin, peer) != (self.origin, self.hub);
        }
        let in_same_group = |a, b| self.groups.in_same_group(a, b);
        !in_same_group(peer, self.me)
            && !in_same_group(origin.node, self.me)
            && !in_same_group(origin.node, peer)
    }

    /// Returns the rounds of a level.
    pub(crate) fn rounds(&self, level: Level) -> &Rounds {
        match level {
            Level::Group => &self.group_rounds,
            Level::Hubs => &self.hub_rounds,
        }
    }

    /// Returns the rounds of a level, mutably.
    pub(crate) fn rounds_mut(&mut self, level: Level) -> &mut Rounds {
        match level {
            Level::Group => &mut self.group_rounds,
            Level::Hubs => &mut self.hub_rounds,
        }
    }

    /// Returns the level of the rounds that would go to a peer.
    pub(crate) fn level_of(&self, peer: usize) -> Level {
        if self.groups.in_same_group(peer, self.me) {
            Level::Group
        } else {
            Level::Hubs
        }
    }

    /// Returns the hub that a node follows, as far as this node knows.
    pub(crate) fn hub_of(&self, node: usize) -> usize {
        let default = || self.groups.default_hub(node);
        self.links[node].hub.unwrap_or_else(default)
    }

    /// Returns, for each origin, how many items a peer lacks that are not in flight.
    pub(crate) fn missing_item_counts(&self, peer: usize) -> impl Iterator<Item = u64> {
        let outgoing = &self.links[peer].outgoing;
        let changed = self.logs.changed_since(outgoing.sent.max(outgoing.held));
        let missing = move |origin| {
            let upto = self.logs.upto(origin);
            upto.saturating_sub(self.expected_upto(peer, outgoing, origin))
        };
        changed.map(missing).filter(|&missing| missing > 0)
    }

    /// Returns whether this node holds something that the peer lacks and that is not in flight.
    pub(crate) fn has_items_for(&mut self, peer: usize) -> bool {
        let has_items_for = self.missing_item_counts(peer).next().is_some();
        if !has_items_for && let Some(link) = self.links.get_used_mut(peer) {
            link.outgoing.held = self.logs.version();
        }
        has_items_for
    }

    /// Returns the round-trip time of a link, or the estimate over all links if this link has no samples.
    pub(crate) fn rtt(&self, peer: usize) -> Rtt {
        let own = self.links[peer].rtt;
        if own.mean().is_some() { own } else { self.rtt }
    }

    /// Returns the milliseconds since this node's start.
    pub(crate) fn ms(&self, now: Instant) -> u64 {
        (now - self.start).as_millis() as u64
    }
}

/// Returns whether something is due.
pub(crate) fn is_due(at: Option<Instant>, now: Instant) -> bool {
    at.is_some_and(|at| at <= now)
}
