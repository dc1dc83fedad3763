//! The fast path: leaves send their values to a hub, which passes them on in rounds.
//!
//! It has five layers, and each adds one idea:
//!
//! 1. [`crate::logs`] and [`delta`]: values are numbered, so a receiver knows what it has missed.
//! 2. [`mod@link`] and [`rtt`]: acknowledgements and probes repair every loss between two nodes.
//! 3. [`rounds`] and [`uplink`]: the hub announces its next round, and leaves send just in time.
//! 4. [`failover`] and [`indirect`]: a node that cannot reach the hub follows the next in the list.
//! 5. [`restart`]: every start of a node has a new identity, so its peers send it everything again.
//!
//! [`Star`] joins the layers into one node, a state machine with no clock, network or tasks. Its
//! owner reports events ([`Star::receive`], [`Star::forward`]), collects the outgoing messages
//! ([`Star::poll`]), and polls again no later than [`Star::next_deadline`]. Deadlines are computed
//! from the state, so no timer has to be canceled. Nodes are identified by their index in the list
//! of nodes.
//!
//! A star decides *whom* to write to, its [`Link`]s decide *when* a reply or a probe is due, and their
//! [deltas](delta) decide *what* a message carries. A value takes this path:
//!
//! 1. At its leaf, `forward` holds it until just before the hub's next round, and `send_to_hub` sends it.
//! 2. At the hub, `receive` adds it to the logs, and `send_round` passes it on.
//! 3. At the other leaves, `receive` adds it to the logs.
//!
//! For a restart, read `receive_on_link`. For a failover, read `run_links`, and then `update_hub`.

mod controls;
pub(crate) mod delta;
mod failover;
mod indirect;
mod link;
pub(crate) mod message;
mod restart;
mod rounds;
pub(crate) mod rtt;
mod uplink;

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use crate::logs::{Item, Logs, Origin, Run, Vector};
use crate::timing::{MAX_ACK_DELAY, REPAIR_DELAY, SLACK, to_ms};
use failover::Failover;
use indirect::IndirectProbes;
use link::{AckDelay, Action, Link, Policy, Receipt};
use message::{Header, Message, Wants};
use restart::{Incarnations, hello_at};
use rounds::Rounds;
use rtt::Rtt;
use uplink::{Timetable, Uplink};

/// One node of a star.
pub(crate) struct Star<T> {
    me: usize,
    node_count: usize,
    /// The interval between rounds.
    interval: Duration,
    started_at: Instant,
    /// The links that this node has used. A leaf normally has one, and a root has one for every later node.
    links: BTreeMap<usize, Link>,
    /// The round trips of all links, which stand in for a link that has no samples.
    rtt: Rtt,
    rounds: Rounds,
    uplink: Uplink,
    failover: Failover,
    indirect_probes: IndirectProbes,
    incarnations: Incarnations,
    outbox: Vec<(usize, Message<T>)>,
}

/// The result of receiving a message.
pub(crate) struct Arrival<T> {
    /// The values that are new to this node, in the order of their logs.
    pub(crate) values: Vec<(Origin, T)>,
    /// How soon the values should be passed on, or `None` if the next scheduled round is soon enough.
    pub(crate) due_in: Option<Duration>,
}

impl<T: Item> Star<T> {
    pub(crate) fn new(
        me: usize,
        node_count: usize,
        incarnation: u32,
        interval: Duration,
        now: Instant,
    ) -> Self {
        let mut star = Self {
            me,
            node_count,
            interval,
            started_at: now,
            links: BTreeMap::new(),
            rtt: Rtt::default(),
            rounds: Rounds::new(interval, now),
            uplink: Uplink::default(),
            failover: Failover::new(me),
            indirect_probes: IndirectProbes::new(now),
            incarnations: Incarnations::new(incarnation),
            outbox: Vec::new(),
        };
        star.open_links();
        star
    }

    // Events

    /// Handles a message, and adds its values to `logs`. The caller then passes new values to [`Star::forward`].
    pub(crate) fn receive(
        &mut self,
        from: usize,
        message: Message<T>,
        logs: &mut Logs<T>,
        now: Instant,
    ) -> Arrival<T> {
        let Message { runs, mut head } = message;
        let held_by_sender = take_held_values(&mut head, &runs);
        let values = logs.merge_runs(runs);

        let receipt = self.receive_on_link(from, &mut head, held_by_sender, logs, now);
        self.record_rtt(from, &receipt);
        self.reconsider_hub(from, &head, &receipt, logs, now);
        if let Some(suspect) = head.check {
            self.probe_for(from, suspect, logs, now);
        }
        if receipt.is_latest && from == self.hub() {
            self.update_timetable(&head, now);
        }

        let due_in = forwarding_delay(&head, &receipt);
        Arrival { values, due_in }
    }

    /// Schedules the messages that pass new values on, within `due_in` if that is set.
    pub(crate) fn forward(&mut self, due_in: Option<Duration>, logs: &Logs<T>, now: Instant) {
        self.rounds.hurry(due_in, now);
        if self.has_values_for_hub(logs) {
            self.uplink.hold(now);
        }
    }

    /// Does everything that is due, and returns the outgoing messages with their receivers.
    pub(crate) fn poll(&mut self, logs: &Logs<T>, now: Instant) -> Vec<(usize, Message<T>)> {
        let is_due = |deadline: Option<Instant>| deadline.is_some_and(|deadline| deadline <= now);
        for link in self.links.values_mut() {
            link.close_gaps(logs);
        }
        self.run_links(logs, now);
        if is_due(self.next_send_to_hub_at()) {
            self.send_to_hub(logs, now);
        }
        if is_due(self.next_round_at(logs)) {
            self.send_round(logs, now);
        }
        if is_due(self.next_indirect_probe_at()) {
            self.request_indirect_probe(logs, now);
        }
        std::mem::take(&mut self.outbox)
    }

    /// Returns when to poll next if no event occurs, or `None` if this node is idle.
    pub(crate) fn next_deadline(&self, logs: &Logs<T>) -> Option<Instant> {
        let link_deadlines = self.link_actions().map(|(at, ..)| at);
        [
            self.next_send_to_hub_at(),
            self.next_round_at(logs),
            self.next_indirect_probe_at(),
        ]
        .into_iter()
        .flatten()
        .chain(link_deadlines)
        .min()
    }

    // Links

    /// Passes a header to the sender's link. If either node has restarted, the link starts over.
    fn receive_on_link(
        &mut self,
        from: usize,
        head: &mut Header,
        held_by_sender: Vector,
        logs: &Logs<T>,
        now: Instant,
    ) -> Receipt {
        let has_sender_restarted = self.incarnations.record_sender(from, head);
        if has_sender_restarted {
            self.link(from).reset();
        }
        let has_sender_missed_restart = self.incarnations.strip_if_outdated(head);
        let receipt = self.link(from).receive(head, held_by_sender, logs, now);
        if has_sender_missed_restart {
            self.probe_once(from, logs, now);
        }
        receipt
    }

    /// Records the round trip that a message has completed, if any. Those of leaves decide the announced jitter.
    fn record_rtt(&mut self, from: usize, receipt: &Receipt) {
        if let Some(sample) = receipt.rtt_sample {
            self.rtt.add(sample);
            if self.failover.is_leaf(from) {
                self.rounds
                    .record_rtt(sample, receipt.usual_rtt.unwrap_or(sample));
            }
        }
    }

    /// Performs the actions that are due on any link. A change of hub can make more actions due.
    fn run_links(&mut self, logs: &Logs<T>, now: Instant) {
        loop {
            let due = Vec::from_iter(self.link_actions().filter(|&(at, ..)| at <= now));
            if due.is_empty() {
                return;
            }
            for (_, peer, action) in due {
                match action {
                    Action::Send => _ = self.send(peer, Wants::Nothing, logs, now),
                    Action::Probe => self.probe(peer, logs, now),
                    Action::Hello => _ = self.send(peer, Wants::Answer, logs, now),
                    Action::Suspect => {
                        self.link(peer).suspect(now);
                        self.failover.record_suspicion(peer);
                    }
                }
            }
            self.update_hub(logs, now);
        }
    }

    /// Returns the time, the peer and the kind of each link's next action.
    fn link_actions(&self) -> impl Iterator<Item = (Instant, usize, Action)> {
        self.links.iter().filter_map(|(&peer, link)| {
            let is_hub = peer == self.hub();
            let needs_hello = link.is_unexplored() && (is_hub || self.failover.is_leaf(peer));
            let hello = needs_hello.then(|| (hello_at(self.started_at, is_hub), Action::Hello));
            let (at, action) = link
                .next_action(&self.policy(peer))
                .into_iter()
                .chain(hello)
                .min()?;
            Some((at, peer, action))
        })
    }

    /// Returns the settings of the link to `peer`. A hub acknowledges in its next round. A leaf acknowledges with
    /// its next values, or when the rounds stop. Any other node acknowledges at once, which tells the sender whom it follows.
    fn policy(&self, peer: usize) -> Policy<'_> {
        let by_leaf = AckDelay {
            idle: self.idle_timeout(peer),
            max: MAX_ACK_DELAY,
        };
        let (own_ack, peer_ack) = if peer == self.hub() {
            (Some(by_leaf), AckDelay::fixed(self.interval))
        } else if self.is_live_leaf(peer) {
            (None, by_leaf)
        } else {
            (Some(AckDelay::fixed(Duration::ZERO)), by_leaf)
        };
        // A root writes to all later nodes, so its retries are enough to reunite the cluster.
        Policy {
            rtt: self.rtt(peer),
            own_ack,
            peer_ack,
            retries_suspect: self.is_root(),
        }
    }

    /// Returns how long after a round the next one must have arrived, unless the rounds have stopped.
    pub(crate) fn idle_timeout(&self, peer: usize) -> Duration {
        self.interval + self.rtt(peer).variation() + SLACK / 2
    }

    /// Returns the round trips to `peer`, or those to all peers if there are none.
    pub(crate) fn rtt(&self, peer: usize) -> &Rtt {
        self.links
            .get(&peer)
            .map(Link::rtt)
            .filter(|rtt| rtt.shortest().is_some())
            .unwrap_or(&self.rtt)
    }

    fn link(&mut self, peer: usize) -> &mut Link {
        self.links
            .entry(peer)
            .or_insert_with(|| Link::new(self.started_at))
    }

    /// Sends `peer` the values that it lacks.
    fn send(&mut self, peer: usize, wants: Wants, logs: &Logs<T>, now: Instant) -> &mut Header {
        let mut message = self.link(peer).send(wants, logs, now);
        if peer == self.hub() {
            // A value may wait for one interval in total.
            let waited = self.uplink.release(now);
            message.head.due_in =
                (to_ms(waited) > 0).then(|| to_ms(self.interval.saturating_sub(waited)));
        }
        self.enqueue(peer, message, now)
    }

    fn probe(&mut self, peer: usize, logs: &Logs<T>, now: Instant) {
        let message = self.link(peer).probe(logs, now);
        self.enqueue(peer, message, now);
    }

    /// Probes `peer`, unless a probe is already unanswered.
    fn probe_once(&mut self, peer: usize, logs: &Logs<T>, now: Instant) {
        if !self.link(peer).is_probing() {
            self.probe(peer, logs, now);
        }
    }

    /// Adds the fields of the upper layers to a message, and queues it. Returns the header of the queued message.
    fn enqueue(&mut self, peer: usize, mut message: Message<T>, now: Instant) -> &mut Header {
        message.head.schedule = self.rounds.schedule(now);
        message.head.hub = self.hub();
        self.incarnations.stamp(peer, &mut message.head);
        self.outbox.push((peer, message));
        let (_, queued) = self.outbox.last_mut().expect("a message was just queued");
        &mut queued.head
    }

    // Rounds

    /// Returns the time of the next round, or `None` if no leaf needs one.
    fn next_round_at(&self, logs: &Logs<T>) -> Option<Instant> {
        self.round_recipients(logs)
            .next()
            .map(|_| self.rounds.due_at())
    }

    fn round_recipients(&self, logs: &Logs<T>) -> impl Iterator<Item = usize> {
        self.live_leaves()
            .filter(|peer| self.links[peer].needs_round(logs))
    }

    fn send_round(&mut self, logs: &Logs<T>, now: Instant) {
        // The values of an extra round are overdue, so a leaf that has leaves of its own must not hold them.
        let is_extra = self.rounds.depart(now);
        for peer in Vec::from_iter(self.round_recipients(logs)) {
            self.send(peer, Wants::Ack, logs, now).due_in = is_extra.then_some(0);
        }
    }

    /// Returns when to send the held values. They stay here while the hub may be down, or each would cost a message.
    fn next_send_to_hub_at(&self) -> Option<Instant> {
        let is_hub_overdue = self.links.get(&self.hub()).is_some_and(Link::is_overdue);
        if is_hub_overdue {
            return None;
        }
        self.uplink.send_at()
    }

    /// Sends the hub the values that it lacks, if there are any.
    pub(crate) fn send_to_hub(&mut self, logs: &Logs<T>, now: Instant) {
        if self.has_values_for_hub(logs) {
            self.send(self.hub(), Wants::Ack, logs, now);
        } else {
            self.uplink.release(now);
        }
    }

    fn has_values_for_hub(&self, logs: &Logs<T>) -> bool {
        self.links
            .get(&self.hub())
            .is_some_and(|link| link.has_unsent_values(logs))
    }

    fn update_timetable(&mut self, head: &Header, now: Instant) {
        let rtt = self.rtt(self.hub()).shortest();
        let timetable = head.schedule.zip(rtt).map(|(schedule, rtt)| Timetable {
            schedule,
            received_at: now,
            interval: self.interval,
            rtt,
        });
        self.uplink.set_timetable(timetable, now);
    }

    // Failover

    pub(crate) fn hub(&self) -> usize {
        self.failover.hub()
    }

    pub(crate) fn is_root(&self) -> bool {
        self.failover.is_root()
    }

    pub(crate) fn is_suspected(&self, peer: usize) -> bool {
        self.links.get(&peer).is_some_and(Link::is_suspected)
    }

    /// Returns whether `peer` is a leaf that is not suspected. Only those get this node's rounds.
    fn is_live_leaf(&self, peer: usize) -> bool {
        self.failover.is_leaf(peer) && !self.is_suspected(peer)
    }

    /// Returns the peers that get this node's rounds.
    pub(crate) fn live_leaves(&self) -> impl Iterator<Item = usize> {
        self.links
            .keys()
            .copied()
            .filter(|&peer| self.is_live_leaf(peer))
    }

    /// Records whom the sender of a message follows, and checks this node's own choice of hub.
    fn reconsider_hub(
        &mut self,
        from: usize,
        head: &Header,
        receipt: &Receipt,
        logs: &Logs<T>,
        now: Instant,
    ) {
        // This comes first, because the report can make the sender a leaf or the hub.
        let is_stranger = from != self.hub() && !self.failover.is_leaf(from);
        if receipt.is_latest {
            self.failover.record_report(from, head.hub);
        }
        self.update_hub(logs, now);
        if is_stranger {
            self.probe_quiet_hub(logs, now);
        }
    }

    /// Chooses the hub again. A new hub is asked for an answer. If it may lack many values, the message only lists them.
    fn update_hub(&mut self, logs: &Logs<T>, now: Instant) {
        let is_suspected = |peer| self.links.get(&peer).is_some_and(Link::is_suspected);
        if !self.failover.choose_hub(is_suspected) {
            return;
        }
        self.open_links();
        self.uplink = Uplink::default();
        if self.is_root() {
            return;
        }
        self.send(self.hub(), Wants::Answer, logs, now).due_in = Some(to_ms(REPAIR_DELAY));
        for fallback in self.failover.fallbacks() {
            self.probe_once(fallback, logs, now);
        }
    }

    /// Creates the links that this node's role requires.
    fn open_links(&mut self) {
        let peers = if self.is_root() {
            self.me + 1..self.node_count
        } else {
            self.hub()..self.hub() + 1
        };
        for peer in peers {
            self.link(peer);
        }
    }

    /// Checks whether the hub is still reachable.
    pub(crate) fn probe_hub(&mut self, logs: &Logs<T>, now: Instant) {
        if !self.is_root() {
            self.probe_once(self.hub(), logs, now);
        }
    }

    /// Probes the hub unless it has just been heard. Only a fault makes a stranger write to this node, and the fault may
    /// have cut this node off too. If nobody on this side noticed, it would have no root to retry the other side.
    fn probe_quiet_hub(&mut self, logs: &Logs<T>, now: Instant) {
        let hub_link = self.links.get(&self.hub());
        if hub_link.is_some_and(|link| link.is_quiet_for(self.interval, now)) {
            self.probe_hub(logs, now);
        }
    }

    fn next_indirect_probe_at(&self) -> Option<Instant> {
        let newest_suspicion_at = self
            .links
            .values()
            .filter_map(Link::suspected_since)
            .max()?;
        self.is_root()
            .then(|| self.indirect_probes.due_at(newest_suspicion_at))
    }

    /// Asks a helper to probe a suspect. The helper's acknowledgement also brings any values that it has for this node.
    fn request_indirect_probe(&mut self, logs: &Logs<T>, now: Instant) {
        let (suspects, helpers): (Vec<_>, Vec<_>) = self
            .links
            .keys()
            .partition(|&&peer| self.is_suspected(peer));
        if let Some(request) = self.indirect_probes.next_request(&suspects, &helpers, now) {
            self.send(request.helper, Wants::Ack, logs, now).check = Some(request.suspect);
        }
    }

    /// Probes `suspect` because `asker` cannot reach it. A request from the hub also goes on to this node's leaves,
    /// which the root may be unable to ask.
    fn probe_for(&mut self, asker: usize, suspect: usize, logs: &Logs<T>, now: Instant) {
        if suspect == self.me {
            return;
        }
        self.probe(suspect, logs, now);
        if asker == self.hub() {
            for leaf in Vec::from_iter(self.live_leaves()) {
                self.send(leaf, Wants::Ack, logs, now).check = Some(suspect);
            }
        }
    }
}

/// Returns what the sender of a message holds: the values that the message lists or carries.
fn take_held_values<T>(head: &mut Header, runs: &[Run<T>]) -> Vector {
    let mut held = std::mem::take(&mut head.have);
    for run in runs {
        held.raise(run.origin, run.upto);
    }
    held
}

/// Returns how soon a message's values should be passed on, or `None` if they can wait for the next
/// scheduled round. Values that answer a probe are late already.
fn forwarding_delay(head: &Header, receipt: &Receipt) -> Option<Duration> {
    let requested = head.due_in.map(Duration::from_millis);
    let repaired = receipt.answers_probe.then_some(REPAIR_DELAY);
    requested.into_iter().chain(repaired).min()
}
