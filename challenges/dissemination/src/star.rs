//! The state of one node in the broadcast protocol.
//!
//! The protocol is a state machine with no clock, network or tasks of its own. Several modules implement it by adding
//! methods to [`StarNode`]. The crate documentation lists those modules in dependency order.
//!
//! An *item* is a broadcast value, and its *origin* is the node that published it. Each origin numbers its items and
//! appends them to its own log. Every node keeps a replica of all logs. A node's *log version* increases whenever one
//! of its replicas changes.
//!
//! Nodes form a star around a *hub*, which forwards their items in periodic batches called *rounds*. A node *follows*
//! its hub, and a hub *serves* its followers. A large cluster is divided into groups, each with its own hub. In the
//! optional *direct mode*, an origin sends its items straight to all nodes, and rounds only repair losses.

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

/// The time from startup until a node sends a *hello*, its first request for the items that other nodes hold. A
/// follower cancels its hello if it hears from its hub first, and a hub cancels its hello if it hears from any node.
/// Under load, a hub sends its first round after only 300 ms, so the hellos are canceled.
const HELLO_DELAY: Duration = Duration::from_millis(600);

/// The time from startup until a node sends a *probe* (a request for a reply) to each silent neighbor. A node's
/// *neighbors* are its hub and its followers. If all nodes start together and a hop takes at most 600 ms, every hello
/// arrives before this delay ends.
const NEIGHBOR_PROBE_DELAY: Duration = Duration::from_millis(1200);

/// The protocol state of one node in the star topology.
pub(crate) struct StarNode<T: Item> {
    /// This node's index in the cluster.
    pub(crate) me: usize,
    /// The identity under which this node publishes items. It changes when the node restarts.
    pub(crate) origin: Origin,
    /// The batching delays. `windows.direct` is `Some` in direct mode.
    pub(crate) windows: Windows,
    pub(crate) logs: Logs<T>,
    pub(crate) groups: Groups,
    /// The links to the other nodes, by node index.
    pub(crate) links: Links,
    pub(crate) timers: Timers,
    /// The index of the hub that this node follows. See [`crate::hub`].
    pub(crate) hub: usize,
    pub(crate) start: Instant,
    /// The round-trip estimate over all links. It is the fallback for a link without samples.
    pub(crate) rtt: Rtt,
    pub(crate) uplink: Uplink,
    /// The state of the rounds to this node's own group.
    pub(crate) group_rounds: RoundState,
    /// The state of the rounds to the hubs of other groups.
    pub(crate) inter_hub_rounds: RoundState,
    pub(crate) exchange: ExchangeState,
    /// In direct mode, the time at which this node next sends its items to all nodes.
    pub(crate) direct_send_at: Option<Instant>,
    /// In direct mode, the sequence number of the last item that this node has sent to all nodes.
    pub(crate) direct_sent_upto: u64,
    /// When this node sends its hello, or `None` once the hello has been sent or canceled.
    pub(crate) hello_at: Option<Instant>,
    /// Whether this node may have gained neighbors since it last probed its silent neighbors.
    pub(crate) has_new_neighbors: bool,
    /// How many hubs in a row this node has tried and found unreachable.
    pub(crate) consecutive_hub_failures: u32,
    /// When this node last asked for an indirect probe, and how often it has asked. See [`crate::indirect`].
    pub(crate) indirect_probe_at: Instant,
    pub(crate) indirect_probe_count: usize,
    /// The messages that are ready to be sent, each with its receiver's index.
    pub(crate) outgoing: Vec<(usize, Gossip<T>)>,
}

/// The state of this node's link to its hub.
#[derive(Default)]
pub(crate) struct Uplink {
    /// The time of the next message to the hub, or `None` if none is scheduled.
    pub(crate) send_at: Option<Instant>,
    /// The time at which the oldest unsent item arrived at this node.
    pub(crate) waiting_since: Option<Instant>,
    /// The hub's schedule of rounds, if it is known.
    pub(crate) timetable: Option<Timetable>,
}

/// The state of the rounds that this node sends as a hub.
#[derive(Default)]
pub(crate) struct RoundState {
    /// The time at which the last scheduled round was sent. Extra rounds for late items do not count.
    pub(crate) last_round_at: Option<Instant>,
    /// The number of scheduled rounds sent so far.
    pub(crate) round_count: u32,
    /// When to send an extra round for items that missed the last round, or `None` if there are no such items.
    pub(crate) extra_round_at: Option<Instant>,
    /// A log version at which no peer needed a round. The peers need not be checked again until the version changes. If
    /// some other event makes a round necessary, this field is reset to `None`.
    pub(crate) idle_at_version: Option<u64>,
}

/// The state of the *exchange*, in which a hub sends its group's items to the other hubs. See [`crate::exchange`].
#[derive(Default)]
pub(crate) struct ExchangeState {
    /// The log version up to which this group's items have been sent directly to the other hubs.
    pub(crate) sent_version: u64,
    /// The nodes that have become the hub of their group through a failover. By default, a group's hub is the first
    /// node in the group.
    pub(crate) failover_hubs: Vec<usize>,
}

/// The recipients of a round. A large cluster has two levels: within a group, and between the hubs.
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
            inter_hub_rounds: RoundState::default(),
            exchange: ExchangeState::default(),
            direct_send_at: None,
            direct_sent_upto: 0,
            hello_at: (node_count > 1).then(|| now + HELLO_DELAY),
            has_new_neighbors: node_count > 1,
            consecutive_hub_failures: 0,
            indirect_probe_at: now,
            indirect_probe_count: 0,
            outgoing: Vec::new(),
        }
    }

    /// Returns when to probe silent neighbors, or `None` if the neighbors have not changed since they were last probed.
    /// The result is always [`NEIGHBOR_PROBE_DELAY`] after startup. If that time has passed, the probes are due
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

    /// Returns the sequence number up to which `peer` will have the items of `origin`, once all messages in flight have
    /// arrived. These messages include any that other nodes have sent directly to `peer`.
    pub(crate) fn expected_upto(&self, peer: usize, send_state: &SendState, origin: Origin) -> u64 {
        let sent_upto = self
            .logs
            .highest_item_number_at(origin, send_state.sent_version);
        let reported_or_in_flight_upto = send_state
            .reported_items
            .get(origin)
            .max(send_state.in_flight.get(origin));
        let direct_upto =
            if !send_state.may_have_missed_direct_items && self.is_sent_directly(origin, peer) {
                self.logs.direct_upto(origin)
            } else {
                0
            };
        sent_upto.max(reported_or_in_flight_upto).max(direct_upto)
    }

    /// Returns whether the items from `origin` reach `peer` without this node's help. That is normally the case in
    /// direct mode. It is also the case if `origin`, `peer` and this node belong to three different groups.
    fn is_sent_directly(&self, origin: Origin, peer: usize) -> bool {
        if self.windows.direct.is_some() {
            // In direct mode, all items are sent directly, with one exception: this node sends its own items to its hub
            // in ordinary protocol messages.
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
            Level::Hubs => &self.inter_hub_rounds,
        }
    }

    /// Returns the mutable round state for a level.
    pub(crate) fn rounds_mut(&mut self, level: Level) -> &mut RoundState {
        match level {
            Level::Group => &mut self.group_rounds,
            Level::Hubs => &mut self.inter_hub_rounds,
        }
    }

    /// Returns the level of the rounds that this node would send to `peer`.
    pub(crate) fn level_of(&self, peer: usize) -> Level {
        if self.groups.in_same_group(peer, self.me) {
            Level::Group
        } else {
            Level::Hubs
        }
    }

    /// Returns the hub that `node` follows, as far as this node knows.
    pub(crate) fn hub_of(&self, node: usize) -> usize {
        let default_hub = || self.groups.default_hub(node);
        self.links[node].hub.unwrap_or_else(default_hub)
    }

    /// Returns the number of items that `peer` is missing from each origin, omitting any zeros. Items in flight do not
    /// count as missing.
    pub(crate) fn missing_item_counts(&self, peer: usize) -> impl Iterator<Item = u64> {
        let send_state = &self.links[peer].outgoing;
        let changed_origins = self
            .logs
            .changed_since(send_state.sent_version.max(send_state.scanned_version));
        let missing_count = move |origin| {
            let upto = self.logs.highest_item_number(origin);
            upto.saturating_sub(self.expected_upto(peer, send_state, origin))
        };
        changed_origins
            .map(missing_count)
            .filter(|&count| count > 0)
    }

    /// Returns whether this node holds any item that `peer` is missing. Items in flight do not count as missing. If
    /// nothing is missing, remembers the log version, so that the same changes are not scanned again.
    pub(crate) fn has_items_for(&mut self, peer: usize) -> bool {
        let has_items = self.missing_item_counts(peer).next().is_some();
        if !has_items && let Some(link) = self.links.get_allocated_mut(peer) {
            link.outgoing.scanned_version = self.logs.version();
        }
        has_items
    }

    /// Returns the round-trip estimate for the link to `peer`. If that link has no samples, returns the estimate over
    /// all links.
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
