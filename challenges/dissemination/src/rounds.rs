//! The normal, fault-free path for delivering published items. Each node sends its items to one node, the *hub*. The
//! hub forwards them to all nodes in periodic batches called *rounds*. In *direct mode*, each node also sends its own
//! items straight to all other nodes.
//!
//! A large cluster is divided into groups, each with its own hub. One hub is the *root*, and the other hubs treat the
//! root as their own hub. Rounds therefore exist at two *levels*: within a group, and between hubs.

use std::time::Duration;

use tokio::time::Instant;

use crate::gossip::{ExpectedReply, Gossip};
use crate::link::PeerState;
use crate::log::Item;
use crate::send::MAX_ITEMS;
use crate::star::{Level, StarNode, is_due};
use crate::timetable::Timetable;

impl<T: Item> StarNode<T> {
    /// Schedules a message to the hub if the hub lacks some items and no message is scheduled yet.
    pub(crate) fn schedule_send_to_hub(&mut self, now: Instant) {
        let hub = self.hub();
        if hub == self.me || !self.has_items_for(hub) {
            return;
        }
        self.uplink.waiting_since.get_or_insert(now);
        // When `send_at` is reached, a non-root hub sends to all other hubs, not just to the root. It must therefore
        // set `send_at` even if the root is unresponsive.
        let can_send = self.is_non_root_hub() || self.links[hub].state == PeerState::Responsive;
        if self.uplink.send_at.is_some() || !can_send {
            return;
        }
        self.uplink.send_at = Some(match (self.windows.direct, &self.uplink.timetable) {
            (Some(window), _) => now + window,
            _ if self.is_non_root_hub() => self.next_inter_hub_round_at(now),
            (None, Some(timetable)) => timetable.send_at(now),
            (None, None) => now,
        });
    }

    /// Updates the timetable (this node's copy of the hub's schedule) with the times that the hub has announced.
    ///
    /// `next_ms` is the time until the hub's next round, or `None` if the hub announced no round. `lead_ms` is how long
    /// before that round the hub sends its items to the other hubs.
    pub(crate) fn update_timetable(&mut self, next_ms: Option<u64>, lead_ms: u64, now: Instant) {
        let rtt = self.links[self.hub()].rtt.recent_range();
        // A timetable requires a round-trip estimate. A non-root hub may have no estimate for the root yet, because the
        // two exchange few messages. But such a hub needs the timetable early, because all hubs follow the root's
        // schedule. It therefore falls back on the round trips that it has measured on all of its links.
        let rtt = rtt.or_else(|| self.rtt.recent_range().filter(|_| self.is_non_root_hub()));
        let interval = self.windows.round;
        self.uplink.timetable = next_ms.zip(rtt).map(|(next_ms, rtt)| Timetable {
            next_arrival: now + Duration::from_millis(next_ms),
            interval,
            rtt,
            exchange_lead: Duration::from_millis(lead_ms).min(interval),
        });
        self.uplink.send_at = None;
        self.schedule_send_to_hub(now);
    }

    /// Discards the previous hub's timetable after a change of hub.
    pub(crate) fn discard_timetable(&mut self) {
        self.uplink.timetable = None;
        self.uplink.send_at = None;
    }

    /// If the scheduled message to the hub is due, sends the items that the hub lacks.
    pub(crate) fn send_to_hub(&mut self, now: Instant) {
        if !is_due(self.uplink.send_at, now) {
            return;
        }
        self.uplink.send_at = None;
        let hub = self.hub();
        if self.is_non_root_hub() {
            self.record_round(Level::Hubs, now);
            self.send_group_items_to_hubs();
        }
        // Check again whether the hub lacks any items, because another message may have carried them in the meantime.
        if hub != self.me
            && self.has_items_for(hub)
            && self.links[hub].state == PeerState::Responsive
        {
            self.send_missing_items(hub, ExpectedReply::Confirmation, now);
        }
    }

    /// Returns the time of the next round at the given level, or `None` if no peer needs a round.
    pub(crate) fn next_round_at(&self, level: Level) -> Option<Instant> {
        if self.rounds(level).idle_at_version == Some(self.logs.version()) {
            return None;
        }
        let mut round_recipients = self.served_peers(level);
        let is_needed = round_recipients.any(|peer| self.needs_round_message(peer));
        is_needed.then(|| self.earliest_round_at(level))
    }

    /// Records which levels are idle, meaning that no peer at that level needs a round. `next_round_at` can then skip
    /// its scan of the peers until something changes.
    pub(crate) fn cache_idle_rounds(&mut self) {
        for level in [Level::Group, Level::Hubs] {
            let is_idle = self.next_round_at(level).is_none();
            self.rounds_mut(level).idle_at_version = is_idle.then(|| self.logs.version());
        }
    }

    /// Returns whether `peer` receives its rounds from this node and needs a message in the next round.
    pub(crate) fn is_waiting_for_round(&self, peer: usize) -> bool {
        self.serves(peer) && self.needs_round_message(peer)
    }

    /// Returns whether this node has new items for the peer, or owes the peer an acknowledgement. Always returns false
    /// for an unresponsive peer. Rounds skip such a peer until it answers a probe (a request for the peer's state).
    fn needs_round_message(&self, peer: usize) -> bool {
        let link = &self.links[peer];
        let has_something_to_send =
            link.last_sent_version < self.logs.version() || link.owed_confirmation.is_some();
        has_something_to_send && link.state == PeerState::Responsive
    }

    /// Sends a round to the peers at the given level.
    pub(crate) fn send_round(&mut self, level: Level, now: Instant) {
        self.record_round(level, now);
        let round_recipients: Vec<usize> = self.served_peers(level).collect();
        for peer in round_recipients {
            if !self.needs_round_message(peer) {
                continue;
            }
            if !self.must_probe_before_sending(peer) {
                self.send_missing_items(peer, ExpectedReply::Confirmation, now);
            } else if !self.links[peer].has_unanswered_probe() {
                self.send_probe(peer, now);
            }
        }
    }

    /// In direct mode, sets the timer for `send_direct`, unless the timer is already set.
    pub(crate) fn schedule_direct(&mut self, now: Instant) {
        if let Some(window) = self.windows.direct {
            self.direct_send_at.get_or_insert(now + window);
        }
    }

    /// If the timer has expired, sends this node's items directly to its peers. Skips peers that are suspected to have
    /// failed. Also skips the hub, which gets the items through [`Self::send_to_hub`].
    pub(crate) fn send_direct(&mut self, now: Instant) {
        if !is_due(self.direct_send_at, now) {
            return;
        }
        self.direct_send_at = None;
        let hub = self.hub();
        let is_recipient = |&peer: &usize| peer != hub && !self.links[peer].is_suspected();
        let recipients: Vec<usize> = self.peers().filter(is_recipient).collect();
        // A run is a sequence of consecutive items from one node's log.
        while let Some(run) = self
            .logs
            .read_run(self.origin, self.direct_sent_upto, MAX_ITEMS)
        {
            self.direct_sent_upto = run.upto;
            self.logs.record_direct_send(self.origin, run.upto);
            for &peer in &recipients {
                let runs = vec![run.clone()];
                self.outgoing.push((
                    peer,
                    Gossip {
                        news: runs,
                        head: None,
                    },
                ));
            }
        }
    }
}
