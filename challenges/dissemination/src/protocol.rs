//! The entry points of the protocol's state machine. They handle incoming events and expired timers.
//!
//! The caller reports events ([`StarNode::publish`], [`StarNode::receive`]), collects the outgoing messages
//! ([`StarNode::poll_outgoing`]), and polls again no later than [`StarNode::next_deadline`]. Deadlines are computed
//! from the state, so no timer has to be canceled.
//!
//! The protocol delivers every published *item* to all nodes. The nodes form a star around a *hub*, which forwards the
//! items in periodic batches called *rounds*. A large cluster is divided into groups with one hub each. Such a cluster
//! has rounds at two *levels*: within a group, and between hubs.
//!
//! An item's *origin* is the node that published it. Each node keeps one log of items per origin. Messages carry items
//! in *runs*, which are sequences of consecutive items from one log.
//!
//! A *direct* message bypasses the star and has no header. A *probe* asks a peer for missing items. A peer is
//! *suspected* if it has stopped responding.

use std::time::Duration;

use tokio::time::Instant;

use crate::gossip::{ExpectedReply, Gossip, Header};
use crate::log::Item;
use crate::star::{Level, StarNode, is_due};
use crate::vector::Origin;

impl<T: Item> StarNode<T> {
    /// Adds an item published by this node.
    pub(crate) fn publish(&mut self, item: T, now: Instant) {
        self.logs.push(self.origin, item);
        self.schedule_direct(now);
        self.schedule_send_to_hub(now);
    }

    /// Handles a message. Returns the items that are new to this node, each with its origin. Items with the same origin
    /// are returned in publication order.
    pub(crate) fn receive(
        &mut self,
        from: usize,
        gossip: Gossip<T>,
        now: Instant,
    ) -> Vec<(Origin, T)> {
        let was_suspected = self.links[from].is_suspected();
        let had_unanswered_probe = self.links[from].has_unanswered_probe();
        let was_waiting_for_round = self.is_waiting_for_round(from);
        let time_waited_at_sender =
            Duration::from_millis(gossip.head.as_ref().map_or(0, |header| header.waited));
        let is_direct = gossip.head.is_none();
        // `run_ends` holds the origin and the last item number of each run.
        let (mut new_items, mut run_ends) = (Vec::new(), Vec::new());
        let node_count = self.groups.node_count();
        for run in gossip.news {
            if run.origin.node >= node_count {
                continue;
            }
            run_ends.push((run.origin, run.upto));
            self.logs.merge_run(run, &mut new_items);
        }
        self.record_direct_items(from, &run_ends);
        match gossip.head {
            Some(header) => self.handle_header(from, header, run_ends, now),
            // This is a direct message. Only a single-group cluster checks such messages for gaps (missing items).
            None if self.groups.has_multiple_groups() => {}
            None => self.handle_direct_runs(from, run_ends),
        }
        if !is_direct || !self.groups.has_multiple_groups() {
            // The answer to a probe may not fit into one message. If this message answered a probe and brought new
            // items, ask for more at once.
            let has_more = had_unanswered_probe
                && !self.links[from].has_unanswered_probe()
                && !new_items.is_empty();
            self.schedule_gap_repair(from, has_more, now);
        }
        if !new_items.is_empty() {
            self.handle_delayed_items(time_waited_at_sender, now);
            if was_suspected && !self.links[from].is_suspected() {
                self.record_reconnect(now);
            }
            self.schedule_send_to_hub(now);
        }
        if !was_waiting_for_round && self.is_waiting_for_round(from) {
            // `idle_at_version` caches the fact that no peer needs a round. The sender now needs one, so clear the
            // cache.
            let level = self.level_of(from);
            self.rounds_mut(level).idle_at_version = None;
        }
        self.timers.invalidate(from);
        new_items
    }

    /// Handles runs that came directly from their origin, bypassing the hub. If a run could not be appended to its log,
    /// some earlier items are missing, so this method records a gap.
    fn handle_direct_runs(&mut self, from: usize, mut run_ends: Vec<(Origin, u64)>) {
        run_ends.retain(|&(origin, upto)| self.logs.highest_item_number(origin) < upto);
        if !run_ends.is_empty() {
            self.links[from].incoming.record_out_of_order(run_ends);
        }
    }

    fn handle_header(
        &mut self,
        from: usize,
        header: Header,
        run_ends: Vec<(Origin, u64)>,
        now: Instant,
    ) {
        let previous_hub = self.hub();
        let now_ms = self.elapsed_ms(now);
        let last_node = self.groups.node_count() - 1;
        let previous_link_state = (self.hub_of(from), self.links[from].is_suspected());
        let link = &mut self.links[from];
        let is_latest_message = link.record_timestamp(&header, now);
        if is_latest_message {
            (link.hub, link.hub_reported_at) = (Some(header.hub.min(last_node)), Some(now));
        }
        match header.wants {
            ExpectedReply::Nothing => {}
            ExpectedReply::Confirmation => link.owe_confirmation(now),
            ExpectedReply::Answer => link.is_answer_owed = true,
        }
        self.handle_versions(from, &header, run_ends, is_latest_message);
        let link = &mut self.links[from];
        // The peer echoes the last timestamp that it received from this node. Each restart begins a new *incarnation*
        // of this node, whose timestamps start from zero again. An echo is therefore valid only for the current
        // incarnation.
        let is_for_this_incarnation = header.peer == Some(self.origin.incarnation);
        if let Some((timestamp, held_ms)) = header.echo.filter(|_| is_for_this_incarnation) {
            link.record_confirmation(timestamp, now);
            let is_round_announced = header.next.is_some();
            self.measure_rtt(from, timestamp, held_ms, is_round_announced, now_ms);
        }
        let sender_hub = self.hub_of(from);
        let link_changed = previous_link_state != (sender_hub, self.links[from].is_suspected());
        if link_changed || self.links[sender_hub].is_suspected() {
            self.choose_hub();
        }
        let hub = self.hub();
        if link_changed || hub != previous_hub {
            self.record_topology_change();
        }
        if hub != previous_hub {
            self.finish_hub_change(previous_hub, now);
        }
        if from == hub || hub == self.me {
            self.hello_at = None;
        }
        if from == hub {
            self.consecutive_hub_failures = 0;
            let hubs = header.hubs.into_iter();
            self.exchange.failover_hubs = hubs.filter(|&hub| hub <= last_node).collect();
            self.update_timetable(header.next, header.lead, now);
        }
        self.probe_hub_if_peer_failed_over(from, now);
        if let Some(target) = header.check.filter(|&target| target <= last_node) {
            self.probe_for(from, target, now);
        }
    }

    /// Records which items the sender holds, and which version of this node's logs the sender has acknowledged. A
    /// node's *version* number increases with each change to its logs. `run_ends` holds the origin and the last item
    /// number of each run in the message.
    fn handle_versions(
        &mut self,
        from: usize,
        header: &Header,
        run_ends: Vec<(Origin, u64)>,
        is_latest_message: bool,
    ) {
        let incarnation = self.origin.incarnation;
        let mut items_held_by_sender = run_ends;
        items_held_by_sender.extend(header.have.entries());
        let link = &mut self.links[from];
        for &(origin, upto) in &items_held_by_sender {
            link.outgoing.reported_items.raise(origin, upto);
        }
        let acked_version = (header.peer == Some(incarnation)).then_some(header.seen);
        if let Some(acked_version) = acked_version {
            link.outgoing.acknowledge(acked_version, &self.logs);
        }
        if is_latest_message && header.wants == ExpectedReply::Answer {
            // The message is a probe. Prepare to send every item that the peer is not known to hold, including items
            // that were sent before.
            link.outgoing.rewind_to(acked_version.unwrap_or(0));
        }
        let is_addressed_to_us = header.peer.is_none_or(|peer| peer == incarnation);
        if is_latest_message {
            link.incoming.set_incarnation_mismatch(!is_addressed_to_us);
        }
        if let Some(versions) = header.versions.filter(|_| is_addressed_to_us) {
            link.incoming
                .record_message(versions, items_held_by_sender, &self.logs);
        }
    }

    /// Measures the round-trip time from a timestamp that the peer has echoed. The peer held the timestamp for
    /// `held_ms` before it replied.
    ///
    /// Each link keeps recent samples to predict when the hub's rounds will arrive. Samples from startup are unusually
    /// slow and would distort that prediction. The link therefore keeps a sample only if the peer announced its next
    /// round (`is_round_announced`). No rounds are announced during startup.
    fn measure_rtt(
        &mut self,
        from: usize,
        timestamp: u64,
        held_ms: u64,
        is_round_announced: bool,
        now_ms: u64,
    ) {
        let link = &mut self.links[from];
        if let Some(rtt_ms) = link.measure_rtt_ms(timestamp, held_ms, now_ms) {
            link.rtt.add_to_mean(rtt_ms);
            if is_round_announced {
                link.rtt.add_to_recent(rtt_ms);
            }
            self.rtt.add_to_mean(rtt_ms);
            self.rtt.add_to_recent(rtt_ms);
        }
    }

    /// Performs all actions that are due. Returns the outgoing messages, each with the index of its receiver.
    pub(crate) fn poll_outgoing(&mut self, now: Instant) -> Vec<(usize, Gossip<T>)> {
        self.refresh_timers();
        loop {
            self.run_link_timers(now);
            self.run_node_timers(now);
            self.refresh_timers();
            if self.timers.due_peers(now).is_empty() {
                return std::mem::take(&mut self.outgoing);
            }
        }
    }

    fn run_link_timers(&mut self, now: Instant) {
        loop {
            let due_peers = self.timers.due_peers(now);
            if due_peers.is_empty() {
                return;
            }
            for peer in due_peers {
                self.probe_or_suspect_if_due(peer, now);
                self.probe_suspect_if_due(peer, now);
                self.answer_or_request_if_due(peer, now);
                self.send_confirmation_if_due(peer, now);
                self.timers.invalidate(peer);
            }
            self.refresh_timers();
        }
    }

    fn run_node_timers(&mut self, now: Instant) {
        self.send_hello_if_due(now);
        self.send_direct(now);
        // Determine which rounds are due before sending any of them. Sending the round between hubs would otherwise
        // change the time at which the group's round is due.
        let [is_group_round_due, is_hubs_round_due] =
            [Level::Group, Level::Hubs].map(|level| is_due(self.next_round_at(level), now));
        if is_hubs_round_due {
            self.send_round(Level::Hubs, now);
        }
        self.send_to_hub(now);
        if is_group_round_due {
            self.send_round(Level::Group, now);
        }
        self.probe_silent_neighbors(now);
        self.ask_for_indirect_probe_if_due(now);
        self.cache_idle_rounds();
    }

    /// Recomputes the deadlines of the links that have changed.
    fn refresh_timers(&mut self) {
        let peers: Vec<usize> = match self.timers.take_stale() {
            Some(stale_peers) => stale_peers.into_iter().collect(),
            // All deadlines are stale.
            None => self.links.peers_with_link_state().collect(),
        };
        for peer in peers {
            let deadlines = [
                self.peer_confirmation_deadline(peer),
                self.next_suspect_probe_at(peer),
                self.answer_or_request_due_at(peer),
                self.send_confirmation_at(peer),
            ];
            let earliest_deadline = deadlines.into_iter().flatten().min();
            self.timers.set(peer, earliest_deadline);
        }
    }

    /// Returns the time at which the next action is due, assuming that no event occurs first. Returns `None` if the
    /// node is idle.
    pub(crate) fn next_deadline(&self) -> Option<Instant> {
        let deadlines = [
            self.hello_at,
            self.next_indirect_probe_at(),
            self.neighbor_probe_at(),
            self.direct_send_at,
            self.uplink.send_at,
            self.next_round_at(Level::Group),
            self.next_round_at(Level::Hubs),
            self.timers.earliest_deadline(),
        ];
        deadlines.into_iter().flatten().min()
    }
}

#[cfg(test)]
mod tests;
