//! Repairs losses, and keeps values moving while the hub is dead, slow or out of reach.
//!
//! There is one way to repair anything: a leaf *asks* another node, and each sends what the other has not
//! acknowledged. When the hub dies, this happens:
//!
//! 1. Each leaf misses a promised round or an acknowledgement, and asks the hub ([`Watch::poll`]).
//! 2. No answer comes in time, so the leaf is *stranded*. It asks all other leaves at once, which also hands
//!    them its new values ([`Stranded::search`]).
//! 3. The best leaf that answers becomes its *partner*. All stranded leaves rank their peers alike, so they tend
//!    to choose the same one, and form a new star around it.
//! 4. The leaf keeps asking its partner, the other leaves one at a time, and the hub ([`Stranded::take_turn`]).
//! 5. Once the hub answers in time, the leaf goes back to it.
//!
//! A partner does not know that it is one: it only answers. So there are no roles to agree on or to undo.
//!
//! This is why every value arrives. Take two nodes that can reach each other. If the hub serves both, they share
//! their values through it. If not, one of them is stranded, and its turns come around to the other.

use std::collections::VecDeque;
use std::time::Duration;

use crate::link::{Announcement, Arrival, HUB, Kind, Links, Note};
use crate::log::Item;
use crate::pace::{FIRST_TIMEOUT, Time};

/// The time between a stranded leaf's turns. A value waits for up to two turns, so with more it can take over 2 s.
/// With less, a partition of 25 nodes can cost more than 4 msgs/op.
const TURN: Duration = Duration::from_millis(450);

/// The time between turns after a long outage without new values. A leaf asks the hub in every second turn, so it
/// returns within twice this time.
const MAX_TURN: Duration = Duration::from_secs(10);

/// The most leaves that one search asks, or that the hub calls for help. Without a limit, a failover of 1,000 nodes
/// would take two million messages.
const MAX_FAN_OUT: usize = 64;

/// A leaf's watch over the hub.
pub(crate) struct Watch {
    /// When the hub's next round should arrive at the latest, once the cluster is ready.
    round_due: Option<Time>,
    /// When a batch of the hub has revealed that something is missing.
    gap_since: Option<Time>,
    /// For each batch that the hub has not acknowledged, its end, and when it will have waited a full round.
    unacked: VecDeque<(u64, Time)>,
    stranded: Option<Stranded>,
}

impl Watch {
    pub(crate) fn new() -> Self {
        Self {
            round_due: None,
            gap_since: None,
            unacked: VecDeque::new(),
            stranded: None,
        }
    }

    pub(crate) fn is_stranded(&self) -> bool {
        self.stranded.is_some()
    }

    /// Expects the hub to acknowledge the log up to `end`, one round trip after `round_over_at`.
    pub(crate) fn expect_ack(&mut self, end: u64, round_over_at: Time) {
        self.unacked.push_back((end, round_over_at));
    }

    /// Sends the asks that are due, and returns when to call this again.
    pub(crate) fn poll<T: Item>(&mut self, links: &mut Links<T>) -> Time {
        let now = links.now();
        if let Some(stranded) = &mut self.stranded {
            return stranded.poll(links);
        }
        match answer_due(HUB, links) {
            Some(due) if due <= now => self.stranded.insert(Stranded::new(links)).poll(links),
            Some(due) => due,
            None if self.alarm_at(links) <= now => {
                ask(HUB, links);
                now + links.round_trips.timeout()
            }
            None => self.alarm_at(links),
        }
    }

    /// Returns when the next round, a missing batch or the oldest acknowledgement will be overdue.
    fn alarm_at<T: Item>(&mut self, links: &Links<T>) -> Time {
        let round_due = *self.round_due.get_or_insert(links.now() + FIRST_TIMEOUT);
        // A missing batch may only have been overtaken, so it gets as much time as a round.
        let batch_due = self
            .gap_since
            .map_or(round_due, |since| since.min(round_due));
        let batch_overdue_at = batch_due + links.round_trips.tolerance();
        self.unacked.front().map_or(batch_overdue_at, |&(_, at)| {
            batch_overdue_at.min(at + links.round_trips.timeout())
        })
    }

    pub(crate) fn receive<T: Item>(&mut self, arrival: &Arrival, links: &mut Links<T>) {
        match &arrival.note {
            Note::Hub(announcement) => self.receive_from_hub(arrival, announcement, links),
            Note::Peer { .. } | Note::Leaf { .. } => self.receive_from_peer(arrival, links),
        }
    }

    fn receive_from_hub<T: Item>(
        &mut self,
        arrival: &Arrival,
        announcement: &Announcement,
        links: &mut Links<T>,
    ) {
        let now = links.now();
        self.round_due = Some(now + announcement.within.into());
        let needs_repair = links.link(HUB).needs_repair();
        self.gap_since = needs_repair.then(|| self.gap_since.unwrap_or(now));
        let acked = links.link(HUB).ours.acked;
        self.unacked.retain(|&(end, _)| end > acked);

        if let Some(stranded) = &self.stranded
            && !arrival.is_late
        {
            // Any batch shows that the hub reaches us. Only an echo shows that we reach the hub too.
            let recently = now.saturating_sub(links.round_trips.timeout());
            let has_fresh_echo = links.link(HUB).has_echoed(recently);
            // On a slow network, the first round trip shows that the hub was never late.
            let was_false_alarm = stranded.was_guess && links.link(HUB).has_echoed(Time::ZERO);
            if has_fresh_echo || was_false_alarm {
                links.link(HUB).asked_at = None;
                self.stranded = None;
            } else {
                ask(HUB, links);
            }
        }
        // One ask moves one message of values each way.
        if arrival.ends_ask && needs_repair {
            ask(HUB, links);
        }
        for &leaf in &announcement.unreached {
            if links.leaves().contains(&leaf) {
                ask(leaf, links);
            }
        }
    }

    fn receive_from_peer<T: Item>(&mut self, arrival: &Arrival, links: &mut Links<T>) {
        let is_served = !self.is_stranded() && links.link(HUB).asked_at.is_none();
        let soon = links.now() + 2 * links.round_trips.timeout();
        let is_round_due_soon = self.round_due.is_none_or(|due| due <= soon);
        if let Some(stranded) = &mut self.stranded {
            stranded.receive(arrival, links);
        } else if (arrival.has_new_values || arrival.has_gap) && !is_round_due_soon {
            // The peer has values that the hub has not brought us, and no round will test the hub.
            ask(HUB, links);
        }
        if arrival.kind == Kind::Ask {
            links.send_answer(arrival, peer_note(is_served, links));
        }
    }
}

/// The state of a leaf that the hub does not serve.
struct Stranded {
    /// Whether this leaf gave up on the hub before it had measured any round trip.
    was_guess: bool,
    partner: Option<Partner>,
    /// The other leaf that a turn has asked last.
    guest: usize,
    /// The number of turns and of fruitless searches. They decide who is asked next.
    turn_count: usize,
    search_count: usize,
    /// When the last turn or search began, or `None` if the next is due at once.
    turn_at: Option<Time>,
    /// The end of the log, and when it last grew.
    log_end: u64,
    active_at: Time,
}

/// A leaf that has answered in time. The lowest is the best: one that the hub serves, or else the first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Partner {
    is_stranded: bool,
    node: usize,
}

impl Stranded {
    fn new<T: Item>(links: &Links<T>) -> Self {
        Self {
            was_guess: links.round_trips.network().is_none(),
            partner: None,
            guest: links.origin.node,
            turn_count: 0,
            search_count: 0,
            turn_at: None,
            log_end: links.log.end(),
            active_at: links.now(),
        }
    }

    fn poll<T: Item>(&mut self, links: &mut Links<T>) -> Time {
        let now = links.now();
        if self.log_end < links.log.end() {
            self.log_end = links.log.end();
            self.wake(now);
        }
        if self.partner_due(links).is_some_and(|due| due <= now) {
            self.drop_partner();
        }
        if self.next_turn_at() <= now {
            self.turn_at = Some(now);
            match self.partner {
                Some(partner) => self.take_turn(partner, links),
                None => self.search(links),
            }
        }
        let next_turn_at = self.next_turn_at();
        self.partner_due(links)
            .map_or(next_turn_at, |due| due.min(next_turn_at))
    }

    /// Asks the hub and the other leaves at once, so it makes no difference how many of them are down.
    fn search<T: Item>(&mut self, links: &mut Links<T>) {
        ask(HUB, links);
        let leaves = links.leaves();
        let skipped = self.search_count * MAX_FAN_OUT % leaves.len();
        let count = leaves.len().min(MAX_FAN_OUT);
        for leaf in leaves.cycle().skip(skipped).take(count) {
            ask(leaf, links);
        }
        self.search_count += 1;
    }

    /// Asks the partner and one *guest*, the next leaf in the list. The guest may be a better partner, or the
    /// only link to another part of the cluster. Every second turn also asks the hub.
    fn take_turn<T: Item>(&mut self, partner: Partner, links: &mut Links<T>) {
        ask(partner.node, links);
        let later_first = (self.guest + 1..links.leaves().end).chain(links.leaves());
        let mut guests =
            later_first.filter(|&leaf| leaf != partner.node && leaf != links.origin.node);
        if let Some(guest) = guests.next() {
            self.guest = guest;
            ask(guest, links);
        }
        self.turn_count += 1;
        if self.turn_count.is_multiple_of(2) {
            ask(HUB, links);
        }
    }

    fn receive<T: Item>(&mut self, arrival: &Arrival, links: &mut Links<T>) {
        if arrival.has_gap {
            self.wake(links.now());
        }
        let Note::Peer { is_served, .. } = arrival.note else {
            return;
        };
        if !arrival.ends_ask {
            return;
        }
        let peer = arrival.peer;
        if !arrival.is_late {
            self.consider(Partner {
                is_stranded: !is_served,
                node: peer,
            });
        }
        // Ask again if the answer has left something open. Only the partner and the guest are asked, because
        // a search must not start a long transfer with every leaf.
        let is_partner = self.partner.is_some_and(|partner| partner.node == peer);
        if (is_partner || peer == self.guest) && links.link(peer).needs_repair() {
            ask(peer, links);
        }
    }

    /// Makes a leaf that has answered in time the partner, unless there is a better one.
    fn consider(&mut self, candidate: Partner) {
        let Some(better) = self.partner.filter(|partner| *partner < candidate) else {
            self.partner = Some(candidate);
            self.search_count = 0;
            return;
        };
        if better.node == candidate.node {
            // The partner was chosen for its link to the hub, and has lost it.
            self.drop_partner();
        }
    }

    /// Reacts to a sign of new values. If this leaf has backed off, the others have too, and would be slow to
    /// fetch the values from its partner. A search hands them over at once.
    fn wake(&mut self, now: Time) {
        if self.interval() > TURN {
            self.drop_partner();
        }
        self.active_at = now;
    }

    fn drop_partner(&mut self) {
        self.partner = None;
        self.turn_at = None;
    }

    fn partner_due<T: Item>(&self, links: &mut Links<T>) -> Option<Time> {
        answer_due(self.partner?.node, links)
    }

    /// Returns the time between turns, which is a twentieth of the time without new values. A short outage is
    /// thus noticed soon after it ends, and a long one costs few messages.
    fn interval(&self) -> Duration {
        let quiet = self
            .turn_at
            .unwrap_or_default()
            .saturating_sub(self.active_at);
        (quiet / 20).clamp(TURN, MAX_TURN)
    }

    /// A search is expensive, so it takes the time of two turns.
    fn next_turn_at(&self) -> Time {
        let turn_count = if self.partner.is_some() { 1 } else { 2 };
        self.turn_at
            .map_or(Time::ZERO, |at| at + self.interval() * turn_count)
    }
}

/// The hub's check that every leaf has received the first round after a pause.
pub(crate) struct RollCall {
    began_at: Time,
    pub(crate) ends_at: Time,
}

impl RollCall {
    pub(crate) fn begin<T: Item>(links: &Links<T>) -> Self {
        let now = links.now();
        Self {
            began_at: now,
            // A false alarm costs many messages, so the hub is more patient than a leaf.
            ends_at: now + 2 * links.round_trips.timeout(),
        }
    }

    pub(crate) fn is_complete<T: Item>(&self, links: &mut Links<T>) -> bool {
        links
            .leaves()
            .all(|leaf| links.link(leaf).has_echoed(self.began_at))
    }

    /// Tells the leaves that replied to ask the ones that did not. The ask makes a leaf check its link to the hub.
    pub(crate) fn send_helpers<T: Item>(self, announcement: Announcement, links: &mut Links<T>) {
        let (helpers, unreached): (Vec<usize>, Vec<usize>) = links
            .leaves()
            .partition(|&leaf| links.link(leaf).has_echoed(self.began_at));
        if unreached.is_empty() {
            return;
        }
        let note = Note::Hub(Announcement {
            unreached,
            ..announcement
        });
        for helper in helpers.into_iter().take(MAX_FAN_OUT) {
            links.send_news(helper, &note);
        }
    }
}

/// Asks another node, unless the answer to an earlier ask can still come in time.
fn ask<T: Item>(peer: usize, links: &mut Links<T>) {
    let is_waiting = answer_due(peer, links).is_some_and(|due| due > links.now());
    if is_waiting || peer == links.origin.node {
        return;
    }
    if peer == HUB {
        links.send_ask(HUB, Note::Leaf { may_wait: None });
    } else {
        links.send_ask(peer, peer_note(false, links));
    }
}

/// Returns when the answer to the latest ask will be overdue, if it has not come yet.
fn answer_due<T: Item>(peer: usize, links: &mut Links<T>) -> Option<Time> {
    Some(links.link(peer).asked_at? + links.round_trips.timeout())
}

fn peer_note<T: Item>(is_served: bool, links: &Links<T>) -> Note {
    Note::Peer {
        hub_cursor: links.hub_cursor(),
        is_served,
    }
}
