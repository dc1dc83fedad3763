//! Delivers items when there are no faults. Each node sends its items to the hub, which forwards them to all nodes in
//! periodic batches called rounds. In direct mode, the publishing node sends its items to all nodes itself.
//!
//! A large cluster is divided into groups, each with its own hub. Those hubs use one *root* hub as their hub, so there
//! are rounds at two *levels*: within a group, and between hubs.

use std::time::Duration;

use tokio::time::Instant;

use crate::gossip::{ExpectedReply, Gossip};
use crate::link::PeerState;
use crate::log::Item;
use crate::send::MAX_ITEMS;
use crate::star::{Level, StarNode, is_due};
use crate::timetable::Timetable;

impl<T: Item> StarNode<T> {
    /// Schedules a message with the items that the hub lacks, unless one is already scheduled.
    pub(crate) fn schedule_send_to_hub(&mut self, now: Instant) {
        let hub = self.hub();
        if hub == self.me || !self.has_items_for(hub) {
            return;
        }
        self.uplink.waiting_since.get_or_insert(now);
        // A non-root hub sends to the other hubs at the same time, so it needs the timer even if the root is
        // unresponsive.
        let can_send = self.is_non_root_hub() || self.links[hub].state == PeerState::Responsive;
        if self.uplink.send_at.is_some() || !can_send {
            return;
        }
        self.uplink.send_at = Some(match (self.windows.direct, &self.uplink.timetable) {
            (Some(window), _) => now + window,
            _ if self.is_non_root_hub() => self.next_exchange_at(now),
            (None, Some(timetable)) => timetable.send_at(now),
            (None, None) => now,
        });
    }

    /// Updates the timetable, this node's copy of the hub's schedule, from a message from the hub. `next_ms` is the
    /// announced time until the hub's next round, or `None` if the hub announced no round. `lead_ms` is how long before
    /// that round the hub sends to the other hubs.
    pub(crate) fn update_timetable(&mut self, next_ms: Option<u64>, lead_ms: u64, now: Instant) {
        let rtt = self.links[self.hub()].rtt.recent();
        // A non-root hub falls back to the round-trip samples of all links. Such a hub exchanges few messages with the
        // root, but needs a timetable early, because all hubs follow the root's schedule.
        let rtt = rtt.or_else(|| self.rtt.recent().filter(|_| self.is_non_root_hub()));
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

    /// Sends the hub the items that it lacks, if the message is due.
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
        // Check again that the hub lacks items, because another message may have carried them by now.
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
        let mut followers = self.served_peers(level);
        let is_needed = followers.any(|peer| self.needs_round_message(peer));
        is_needed.then(|| self.earliest_round_at(level))
    }

    /// Remembers the levels at which no peer needs a round, to avoid checking every peer again until something changes.
    pub(crate) fn cache_idle_rounds(&mut self) {
        for level in [Level::Group, Level::Hubs] {
            let is_idle = self.next_round_at(level).is_none();
            self.rounds_mut(level).idle_at_version = is_idle.then(|| self.logs.version());
        }
    }

    /// Returns whether this node sends its rounds to the peer, and the next round has a message for that peer.
    pub(crate) fn is_waiting_for_round(&self, peer: usize) -> bool {
        self.serves(peer) && self.needs_round_message(peer)
    }

    /// Returns whether this node has new items or a confirmation for the peer. Returns false if the peer is
    /// unresponsive, because rounds skip such a peer until it answers a probe.
    fn needs_round_message(&self, peer: usize) -> bool {
        let link = &self.links[peer];
        let is_behind =
            link.last_sent_version < self.logs.version() || link.owed_confirmation.is_some();
        is_behind && link.state == PeerState::Responsive
    }

    /// Sends a round to the peers at the given level.
    pub(crate) fn send_round(&mut self, level: Level, now: Instant) {
        self.record_round(level, now);
        let followers: Vec<usize> = self.served_peers(level).collect();
        for peer in followers {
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

    /// Schedules sending this node's items directly to all nodes, if direct sending is enabled.
    pub(crate) fn schedule_direct(&mut self, now: Instant) {
        if let Some(window) = self.windows.direct {
            self.direct_send_at.get_or_insert(now + window);
        }
    }

    /// Sends this node's items directly to all nodes except the hub, which gets them from [`Self::send_to_hub`].
    pub(crate) fn send_direct(&mut self, now: Instant) {
        if !is_due(self.direct_send_at, now) {
            return;
        }
        self.direct_send_at = None;
        let hub = self.hub();
        let is_recipient = |&peer: &usize| peer != hub && !self.links[peer].is_suspected();
        let receivers: Vec<usize> = self.peers().filter(is_recipient).collect();
        while let Some(run) = self
            .logs
            .read_run(self.origin, self.direct_sent_upto, MAX_ITEMS)
        {
            self.direct_sent_upto = run.upto;
            self.logs.record_direct_send(self.origin, run.upto);
            for &peer in &receivers {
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
