//! Detects and repairs lost messages. Without faults, this costs almost nothing.
//!
//! A receiver detects missing items from the versions in each message, and requests them. A sender therefore only has
//! to make sure that its *last* message arrives: the echo of that message's timestamp confirms all earlier ones. Echoes
//! are piggybacked on other messages. When a link goes idle, one extra message confirms the last one. A peer whose
//! confirmation is late is sent a *question*, which requests an immediate answer.

use std::time::Duration;

use tokio::time::Instant;

use crate::gossip::Wants;
use crate::link::State;
use crate::log::Item;
use crate::star::{Level, Star, is_due};

/// The longest time until a message is confirmed, on a busy link.
const CONFIRM_WITHIN: Duration = Duration::from_millis(2500);

/// The time after the announced arrival of a round at which a node stops expecting it.
const ROUND_GRACE: Duration = Duration::from_millis(50);

/// The number of questions that a peer may leave unanswered before it is suspected.
const MAX_QUESTIONS: u32 = 2;

impl<T: Item> Star<T> {
    /// Schedules a question to a peer that holds items that this node lacks. The items may still be in flight, since
    /// messages can be reordered. The question is therefore delayed by the link's jitter, unless `has_more` shows that
    /// the peer has not sent everything yet.
    pub(crate) fn schedule_gap_repair(&mut self, from: usize, has_more: bool, now: Instant) {
        let has_gaps = self.links[from].incoming.has_gaps();
        if !has_gaps && self.links[from].ask_at.is_none() {
            return;
        }
        let jitter = self.rtt(from).jitter();
        let link = &mut self.links[from];
        if !has_gaps {
            link.ask_at = None;
        } else if has_more {
            link.ask_at = Some(now);
        } else {
            link.ask_at.get_or_insert(now + jitter);
        }
    }

    /// Sends the missing items to a peer that requested them, and requests the items that this node lacks.
    pub(crate) fn answer(&mut self, peer: usize, now: Instant) {
        if !is_due(self.answer_at(peer), now) {
            return;
        }
        let link = &mut self.links[peer];
        // Check the gaps again, because another peer may have sent the missing items.
        link.incoming.close_gaps(&self.logs);
        let owes_answer = std::mem::take(&mut link.answer_owed);
        let lacks_items = link.ask_at.take().is_some() && link.incoming.has_gaps();
        if !owes_answer && !lacks_items {
            return;
        }
        let wants = if lacks_items || link.is_suspected() {
            Wants::Answer
        } else {
            Wants::Nothing
        };
        self.send_news(peer, wants, now);
    }

    /// Returns the time of the next answer or question, if there is one.
    pub(crate) fn answer_at(&self, peer: usize) -> Option<Instant> {
        let link = &self.links[peer];
        if link.answer_owed {
            return Some(self.start);
        }
        let may_ask = !link.is_suspected() && !link.has_open_question();
        link.ask_at.filter(|_| may_ask)
    }

    /// Confirms what a peer has sent, if no other message has done so.
    pub(crate) fn confirm(&mut self, peer: usize, now: Instant) {
        if !is_due(self.confirm_at(peer), now) {
            return;
        }
        if !self.is_neighbor(peer) {
            return self.send_state(peer, now);
        }
        // In a large cluster, a node publishes rarely and would be slow to notice a dead hub. However, every round
        // brings it the other nodes' items, so a missing round is a reason to check on the hub.
        let wants = if self.groups.are_multiple() && peer == self.hub() {
            Wants::Answer
        } else {
            Wants::Nothing
        };
        self.send_news(peer, wants, now);
    }

    /// Returns when to send the confirmation that a peer is owed. A hub confirms with its next round. Other nodes send
    /// a confirmation if the hub's next round does not arrive.
    pub(crate) fn confirm_at(&self, peer: usize) -> Option<Instant> {
        let owed = self.links[peer].owed?;
        if self.serves(peer) {
            return None;
        }
        if peer != self.hub() {
            // The peer considers this node its follower, or was this node's hub until now, so it must learn of the
            // change.
            return Some(owed.last_at);
        }
        let quiet_at = owed.last_at + self.quiet_after(peer);
        Some(quiet_at.min(owed.first_at + CONFIRM_WITHIN))
    }

    /// Returns the time without a message after which a link is quiet.
    fn quiet_after(&self, peer: usize) -> Duration {
        self.windows.round + self.rtt(peer).jitter() + ROUND_GRACE
    }

    /// Returns when a peer counts as late. A peer that was sent a question is late when the answer times out. The hub
    /// is late when its confirming round is overdue. Any other peer is late if it does not confirm after the link goes
    /// idle.
    pub(crate) fn late_at(&self, peer: usize) -> Option<Instant> {
        let link = &self.links[peer];
        let unconfirmed = link.unconfirmed.filter(|_| !link.is_suspected())?;
        let (rtt, quiet_after) = (self.rtt(peer), self.quiet_after(peer));
        if unconfirmed.questions > 0 {
            return Some(unconfirmed.asked_at + rtt.timeout());
        }
        if peer != self.hub() {
            let quiet_at = unconfirmed.last_at + quiet_after;
            let confirmed_at = quiet_at.min(unconfirmed.first_at + CONFIRM_WITHIN);
            return Some(confirmed_at + rtt.timeout());
        }
        Some(match unconfirmed.round_at {
            Some(round_at) => round_at + rtt.slack(),
            None => unconfirmed.first_at + quiet_after + rtt.timeout(),
        })
    }

    /// Questions a peer that is late, and suspects it if it has left its questions unanswered.
    pub(crate) fn retry_or_suspect(&mut self, peer: usize, now: Instant) {
        if !is_due(self.late_at(peer), now) {
            return;
        }
        let link = &mut self.links[peer];
        link.state = State::Questioned;
        match link
            .unconfirmed
            .map_or(0, |unconfirmed| unconfirmed.questions)
        {
            0 => {
                // A message may have been lost, so its content is sent again.
                link.outgoing.rewind();
                self.send_news(peer, Wants::Answer, now);
            }
            questions if questions < MAX_QUESTIONS => self.send_question(peer, now),
            _ => self.suspect(peer, now),
        }
    }

    /// Sends a hello to this node's hub, or to another node if this node is the hub. A restarted node needs this to
    /// learn what other nodes hold.
    pub(crate) fn send_hello(&mut self, now: Instant) {
        if !is_due(self.hello_at, now) {
            return;
        }
        self.hello_at = None;
        let hub = Some(self.hub()).filter(|&hub| hub != self.me);
        let other = || self.peers().next();
        // Also greet the group's second node, which acted as the hub while the first node was down.
        let successor = self.groups.members(self.me).nth(1);
        let successor = successor.filter(|_| self.is_group_hub());
        for peer in hub.or_else(other).into_iter().chain(successor) {
            self.send_news(peer, Wants::Answer, now);
        }
    }

    /// Sends a question to every neighbor that has never reported what it holds. A hello is not enough, because its
    /// receiver may be down or may have restarted too. In an idle cluster, the nodes that still have the items would
    /// then never notice this node's restart.
    pub(crate) fn greet_neighbors(&mut self, now: Instant) {
        if !is_due(self.greet_at(), now) {
            return;
        }
        self.has_new_neighbors = false;
        let has_never_reported = |&peer: &usize| {
            let link = &self.links[peer];
            peer != self.me && !link.incoming.has_reported_logs && link.unconfirmed.is_none()
        };
        let neighbors = self.served(Level::Group).chain(self.served(Level::Hubs));
        let silent_neighbors: Vec<usize> = neighbors
            .chain([self.hub()])
            .filter(has_never_reported)
            .collect();
        for peer in silent_neighbors {
            self.send_question(peer, now);
        }
    }
}
