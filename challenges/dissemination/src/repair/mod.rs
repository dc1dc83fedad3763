//! Handles every failure in the same way: a node asks another for what it lacks ([`requests`]).
//!
//! This module decides whom to ask.
//!
//! | when | the node asks |
//! |---|---|
//! | a link raises its alarm | that neighbor, until it answers in time |
//! | a peer pings it while the hub is idle | the hub, which may have failed this node too |
//! | its hub does not answer in time | also its peers, until the hub does ([`stranded`]) |
//! | its hub reports a leaf that does not answer | that leaf, which may be idle and so unaware of the fault |
//! | a value that a peer has offered does not arrive | that peer ([`offers`]) |
//!
//! No node ever learns whether its hub is dead, slow or cut off, and none takes its place.

pub(crate) mod offers;
mod requests;
mod stranded;

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use crate::gossip::{Gossip, Sync};
use crate::layout::Layout;
use crate::logs::Item;
use crate::state::State;
use crate::timing::backoff;
use offers::Offers;
use requests::{Kind, Requests, answer, lacked_by};
use stranded::Stranded;

/// One node's part in the repairs.
pub(crate) struct Repair {
    me: usize,
    node_count: usize,
    /// The nodes that this one turns to while it is stranded: all others, or in a large cluster about 2√N of them.
    peers: Vec<usize>,
    requests: Requests,
    offers: Offers,
    /// The neighbors that have not answered in time.
    silent: BTreeMap<usize, Silence>,
    stranded: Option<Stranded>,
    /// The version up to which the hub should have held everything when it was last asked.
    confirmed_version: u64,
    /// The number of helpers that this hub has asked, which selects the next ones.
    helper_position: usize,
}

struct Silence {
    since: Instant,
    retry_at: Instant,
}

impl Repair {
    /// Creates the state of node `me`. `round` is the interval between the rounds of the fast path.
    pub(crate) fn new<T: Item>(
        me: usize,
        node_count: usize,
        round: Duration,
        state: &State<T>,
        now: Instant,
    ) -> Self {
        let layout = Layout::new(node_count);
        let peers = layout
            .group(me)
            .chain(layout.column(me))
            .filter(|&peer| peer != me)
            .filter(|&peer| Some(peer) == state.hub || !state.links.contains_key(&peer))
            .collect();
        Self {
            me,
            node_count,
            peers,
            requests: Requests::default(),
            offers: Offers::new(me, node_count, round, now),
            silent: BTreeMap::new(),
            stranded: None,
            confirmed_version: 0,
            helper_position: 0,
        }
    }

    /// Reports that the logs have a new value, and whether this node has published it.
    pub(crate) fn on_new_value(&mut self, is_own: bool, now: Instant) {
        if let Some(stranded) = &mut self.stranded {
            stranded.on_new_value(is_own, now);
        }
    }

    /// Handles a message whose values are already in the logs.
    pub(crate) fn receive<T: Item>(
        &mut self,
        from: usize,
        sync: &Sync,
        state: &mut State<T>,
        now: Instant,
    ) {
        if let Some(holds) = &sync.holds {
            self.offers.receive(from, holds, &state.logs, now);
            let is_offer = sync.ask.is_none() && sync.answer.is_none();
            if !is_offer && let Some(link) = state.links.get_mut(&from) {
                link.record_comparison(holds, sync.seq, &state.logs);
                if sync.ask.is_some() && Some(from) != state.hub {
                    // A leaf keeps asking until both nodes hold the same, so the hub need not.
                    link.clear_alarm();
                    self.requests.cancel(from);
                    self.silent.remove(&from);
                }
            }
        }
        if sync.ask.is_some() {
            if let Some(hub) = state.hub
                && sync.holds.is_none()
                && !state.is_stranded
                && !state.links[&hub].expects_round()
            {
                self.ask(hub, state, now);
            }
            let is_served = !state.is_stranded
                && state
                    .hub
                    .is_none_or(|hub| !self.requests.is_waiting_for(hub));
            state
                .outbox
                .push((from, answer(sync, is_served, &state.logs)));
        }
        if let Some(timestamp) = sync.answer {
            self.receive_answer(from, timestamp, sync, state, now);
        }
        for &leaf in &sync.unreached {
            if leaf != self.me && leaf < self.node_count && !self.requests.is_waiting_for(leaf) {
                self.requests.ask(leaf, Kind::Help, Vec::new(), state, now);
            }
        }
    }

    fn receive_answer<T: Item>(
        &mut self,
        from: usize,
        timestamp: u64,
        sync: &Sync,
        state: &mut State<T>,
        now: Instant,
    ) {
        let rtt = state.age(timestamp, now);
        // A late answer is no answer.
        if !rtt.is_some_and(|rtt| state.rtt.add(rtt, now)) {
            return;
        }
        let was_silent = self.silent.remove(&from).is_some();
        if Some(from) == state.hub {
            self.stranded = None;
            state.is_stranded = false;
        }
        let Some(request) = self.requests.end(from, timestamp) else {
            // The request had expired, but the whole network has turned out to be this slow.
            if was_silent {
                self.ask(from, state, now);
            }
            return;
        };
        let mut must_continue =
            matches!(request.kind, Kind::Help | Kind::Complete) || state.links.contains_key(&from);
        if let Some(stranded) = &mut self.stranded
            && self.peers.contains(&from)
        {
            let is_first_partner = stranded.on_answer(from, sync.served, now);
            must_continue |= stranded.is_partner(from);
            if is_first_partner && request.kind == Kind::Ping {
                self.requests.ask(from, Kind::Once, Vec::new(), state, now);
            }
        }
        if must_continue && request.leaves_a_gap(sync, &state.logs) {
            if let Some(link) = state.links.get_mut(&from) {
                link.mark_sent(&state.logs);
            }
            if sync
                .holds
                .as_ref()
                .is_some_and(|holds| !state.logs.holds(holds))
            {
                self.offers.postpone(now);
            }
            let runs = lacked_by(sync, &state.logs);
            let kind = match request.kind {
                Kind::Complete => Kind::Complete,
                _ => Kind::Once,
            };
            self.requests.ask(from, kind, runs, state, now);
        }
    }

    /// Sends the messages that are due.
    pub(crate) fn poll<T: Item>(&mut self, state: &mut State<T>, now: Instant) {
        let mut unreached = Vec::new();
        // All other leaves help a leaf that has just fallen silent. After that, they take turns.
        let mut helper_count = 1;
        for peer in self.requests.expire(state.rtt.timeout(), now) {
            if let Some(stranded) = &mut self.stranded {
                stranded.on_silence(peer);
            }
            if !state.links.contains_key(&peer) {
                continue;
            }
            let since = self.silent.get(&peer).map_or(now, |silence| silence.since);
            let retry_at = now + backoff(now - since);
            self.silent.insert(peer, Silence { since, retry_at });
            if Some(peer) != state.hub {
                unreached.push(peer);
                if since == now {
                    helper_count = self.node_count;
                }
            } else if !state.is_stranded {
                state.is_stranded = true;
                self.stranded = Some(Stranded::new(self.me, self.confirmed_version, now));
            }
        }
        if !unreached.is_empty() {
            self.ask_for_help(&unreached, helper_count, state);
        }

        let due = self.neighbors_to_ask(state).filter(|&(_, at)| at <= now);
        for (neighbor, _) in Vec::from_iter(due) {
            self.ask(neighbor, state, now);
        }
        if let Some(stranded) = &mut self.stranded
            && stranded.next_turn_at(state.rtt.timeout()) <= now
        {
            stranded.take_turn(&self.peers, &mut self.requests, state, now);
        }
        if let Some(peer) = self.offers.poll_source(&state.logs, now) {
            self.ask(peer, state, now);
        }
        if let Some(peer) = self.offers.poll_receiver(now) {
            let offer = Sync {
                holds: Some(state.logs.vector()),
                ..Sync::default()
            };
            let message = Gossip::of(Vec::new()).with_sync(offer);
            state.outbox.push((peer, message));
        }
    }

    /// Returns when to poll next if no message arrives.
    pub(crate) fn next_deadline<T: Item>(&self, state: &State<T>) -> Option<Instant> {
        let next_turn_at = self
            .stranded
            .as_ref()
            .map(|stranded| stranded.next_turn_at(state.rtt.timeout()));
        self.neighbors_to_ask(state)
            .map(|(_, at)| at)
            .chain(next_turn_at)
            .chain(self.requests.next_deadline(state.rtt.timeout()))
            .chain(self.offers.next_deadline())
            .min()
    }

    /// Returns the neighbors that this node will ask unless a message arrives first, each with the time.
    fn neighbors_to_ask<T: Item>(
        &self,
        state: &State<T>,
    ) -> impl Iterator<Item = (usize, Instant)> {
        state.links.iter().filter_map(|(&neighbor, link)| {
            let retry_at = self.silent.get(&neighbor).map(|silence| silence.retry_at);
            let at = link
                .alarm_at(&state.rtt, &state.logs)
                .into_iter()
                .chain(retry_at)
                .min()?;
            (!self.requests.is_waiting_for(neighbor)).then_some((neighbor, at))
        })
    }

    /// Compares logs with a peer, unless this node is already waiting for it.
    fn ask<T: Item>(&mut self, peer: usize, state: &mut State<T>, now: Instant) {
        if self.requests.is_waiting_for(peer) {
            return;
        }
        if let Some(link) = state.links.get_mut(&peer) {
            let version = link.clear_alarm();
            if Some(peer) == state.hub {
                self.confirmed_version = version;
            }
        }
        self.requests
            .ask(peer, Kind::Complete, Vec::new(), state, now);
    }

    /// Tells up to `count` of this hub's other leaves to ask the `unreached` ones.
    fn ask_for_help<T: Item>(&mut self, unreached: &[usize], count: usize, state: &mut State<T>) {
        let neighbors = state.links.keys();
        let helpers = Vec::from_iter(neighbors.filter(|node| !self.silent.contains_key(node)));
        for _ in 0..count.min(helpers.len()) {
            self.helper_position += 1;
            let request = Sync {
                unreached: unreached.to_vec(),
                ..Sync::default()
            };
            let helper = *helpers[self.helper_position % helpers.len()];
            let message = Gossip::of(Vec::new()).with_sync(request);
            state.outbox.push((helper, message));
        }
    }
}
