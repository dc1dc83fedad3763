//! The state machine's entry points: handles events and performs the actions that are due.
//!
//! The caller reports events ([`Star::publish`], [`Star::receive`]), collects the outgoing messages ([`Star::act`]),
//! and calls again no later than [`Star::wake_at`]. Deadlines are computed from the state, so no timer has to be
//! canceled.

use std::time::Duration;

use tokio::time::Instant;

use crate::gossip::{Gossip, Head, Wants};
use crate::log::Item;
use crate::star::{Level, Star, is_due};
use crate::vector::Origin;

impl<T: Item> Star<T> {
    /// Adds an item published by this node.
    pub(crate) fn publish(&mut self, item: T, now: Instant) {
        self.logs.push(self.origin, item);
        self.schedule_direct(now);
        self.schedule_send_to_hub(now);
    }

    /// Handles a message. Returns the items that are new, each once, in the order of their origin.
    pub(crate) fn receive(
        &mut self,
        from: usize,
        gossip: Gossip<T>,
        now: Instant,
    ) -> Vec<(Origin, T)> {
        let was_suspected = self.links[from].is_suspected();
        let was_asked = self.links[from].has_open_question();
        let was_waiting_for_round = self.is_waiting_for_round(from);
        let waited = Duration::from_millis(gossip.head.as_ref().map_or(0, |head| head.waited));
        let is_direct = gossip.head.is_none();
        let (mut new_items, mut items) = (Vec::new(), Vec::new());
        let node_count = self.groups.node_count();
        for run in gossip.news {
            if run.origin.node >= node_count {
                continue;
            }
            items.push((run.origin, run.upto));
            self.logs.learn(run, &mut new_items);
        }
        self.note_direct_items(from, &items);
        match gossip.head {
            Some(head) => self.read_head(from, head, items, now),
            None if self.groups.are_multiple() => {}
            None => self.read_direct(from, items),
        }
        if is_direct && !self.groups.are_multiple() || self.is_neighbor(from) {
            // If an answer was too long for one message, ask for the rest at once.
            let has_more =
                was_asked && !self.links[from].has_open_question() && !new_items.is_empty();
            self.schedule_gap_repair(from, has_more, now);
        }
        if !new_items.is_empty() {
            self.note_waited(waited, now);
            if was_suspected && !self.links[from].is_suspected() {
                self.note_reconnect(now);
            }
            self.schedule_send_to_hub(now);
        }
        if !was_waiting_for_round && self.is_waiting_for_round(from) {
            let level = self.level_of(from);
            self.rounds_mut(level).idle_at_version = None;
        }
        self.timers.invalidate(from);
        new_items
    }

    /// Records items that came directly from their origin.
    fn read_direct(&mut self, from: usize, mut items: Vec<(Origin, u64)>) {
        items.retain(|&(origin, upto)| self.logs.upto(origin) < upto);
        if !items.is_empty() {
            self.links[from].incoming.record_early(items);
        }
    }

    fn read_head(&mut self, from: usize, head: Head, items: Vec<(Origin, u64)>, now: Instant) {
        let previous_hub = self.hub();
        let now_ms = self.ms(now);
        let last_node = self.groups.node_count() - 1;
        let previous_link_state = (self.hub_of(from), self.links[from].is_suspected());
        let link = &mut self.links[from];
        let is_current = link.record_stamp(&head, now);
        if is_current {
            (link.hub, link.hub_reported_at) = (Some(head.hub.min(last_node)), Some(now));
        }
        match head.wants {
            Wants::Nothing => {}
            Wants::Confirmation => link.owe_confirmation(now),
            Wants::Answer => link.answer_owed = true,
        }
        self.read_versions(from, &head, items, is_current);
        let link = &mut self.links[from];
        // Ignore an echo that is meant for an earlier incarnation, because timestamps restart with each incarnation.
        let is_for_this_incarnation = head.peer == Some(self.origin.incarnation);
        if let Some((stamp, held_ms)) = head.echo.filter(|_| is_for_this_incarnation) {
            link.confirm(stamp, now);
            self.measure_rtt(from, stamp, held_ms, head.next.is_some(), now_ms);
        }
        let sender_hub = self.hub_of(from);
        let link_changed = previous_link_state != (sender_hub, self.links[from].is_suspected());
        if link_changed || self.links[sender_hub].is_suspected() {
            self.choose_hub();
        }
        let hub = self.hub();
        if link_changed || hub != previous_hub {
            self.note_topology_change();
        }
        if hub != previous_hub {
            self.change_hub(previous_hub, now);
        }
        if from == hub || hub == self.me {
            self.hello_at = None;
        }
        if from == hub {
            self.hubs_lost = 0;
            let hubs = head.hubs.into_iter();
            self.exchange.hubs = hubs.filter(|&hub| hub <= last_node).collect();
            self.read_timetable(head.next, head.lead, now);
        }
        self.check_hub(from, now);
    }

    /// Records what a message reports about the sender's logs and about the sender's copy of this node's logs.
    fn read_versions(
        &mut self,
        from: usize,
        head: &Head,
        mut items: Vec<(Origin, u64)>,
        is_current: bool,
    ) {
        let incarnation = self.origin.incarnation;
        items.extend(head.have.entries());
        let link = &mut self.links[from];
        for &(origin, upto) in &items {
            link.outgoing.reported.raise(origin, upto);
        }
        let seen = (head.peer == Some(incarnation)).then_some(head.seen);
        if let Some(seen) = seen {
            link.outgoing.acknowledge(seen, &self.logs);
        }
        if is_current && head.wants == Wants::Answer {
            // Resend every item that the peer does not list, even if it was sent before.
            link.outgoing.rewind_to(seen.unwrap_or(0));
        }
        let is_addressed_to_us = head.peer.is_none_or(|peer| peer == incarnation);
        if is_current {
            link.incoming.set_mismatched(!is_addressed_to_us);
        }
        if let Some(versions) = head.versions.filter(|_| is_addressed_to_us) {
            link.incoming.record_message(versions, items, &self.logs);
        }
    }

    /// Records the round-trip time measured from an echo. Only echoes that came with announced rounds count for the
    /// timetable, since messages may be late while a cluster starts.
    fn measure_rtt(&mut self, from: usize, stamp: u64, held_ms: u64, announced: bool, now_ms: u64) {
        let link = &mut self.links[from];
        if let Some(rtt_ms) = link.measure(stamp, held_ms, now_ms) {
            link.rtt.add_to_mean(rtt_ms);
            if announced {
                link.rtt.add_to_recent(rtt_ms);
            }
            self.rtt.add_to_mean(rtt_ms);
            self.rtt.add_to_recent(rtt_ms);
        }
    }

    /// Performs all actions that are due, and returns the messages to be sent, with their
    /// receivers.
    pub(crate) fn act(&mut self, now: Instant) -> Vec<(usize, Gossip<T>)> {
        self.refresh_timers();
        loop {
            self.act_on_links(now);
            self.act_on_rounds(now);
            self.refresh_timers();
            if self.timers.due(now).is_empty() {
                return std::mem::take(&mut self.outgoing);
            }
        }
    }

    fn act_on_links(&mut self, now: Instant) {
        loop {
            let due = self.timers.due(now);
            if due.is_empty() {
                return;
            }
            for peer in due {
                self.retry_or_suspect(peer, now);
                self.probe(peer, now);
                self.answer(peer, now);
                self.confirm(peer, now);
                self.timers.invalidate(peer);
            }
            self.refresh_timers();
        }
    }

    fn act_on_rounds(&mut self, now: Instant) {
        self.send_hello(now);
        self.send_direct(now);
        // Check both levels before sending, because a round to the hubs shifts the schedule of the group's rounds.
        let [group, hubs] = [Level::Group, Level::Hubs].map(|level| {
            let is_due = is_due(self.next_round_at(level), now);
            is_due.then_some(level)
        });
        if let Some(level) = hubs {
            self.send_round(level, now);
        }
        self.send_to_hub(now);
        if let Some(level) = group {
            self.send_round(level, now);
        }
        self.greet_neighbors(now);
        self.cache_idle_rounds();
    }

    /// Recomputes the deadlines of the links that have changed.
    fn refresh_timers(&mut self) {
        let peers: Vec<usize> = match self.timers.take_stale() {
            Some(stale) => stale.into_iter().collect(),
            None => self.links.used().collect(),
        };
        for peer in peers {
            let times = [
                self.late_at(peer),
                self.probe_at(peer),
                self.answer_at(peer),
                self.confirm_at(peer),
            ];
            let first = times.into_iter().flatten().min();
            self.timers.set(peer, first);
        }
    }

    /// Returns the next deadline, assuming that no event occurs first.
    pub(crate) fn wake_at(&self) -> Option<Instant> {
        let deadlines = [
            self.hello_at,
            self.greet_at(),
            self.direct_at,
            self.uplink.send_at,
            self.next_round_at(Level::Group),
            self.next_round_at(Level::Hubs),
            self.timers.first(),
        ];
        deadlines.into_iter().flatten().min()
    }
}

#[cfg(test)]
mod tests;
