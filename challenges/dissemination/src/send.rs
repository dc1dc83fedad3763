//! Composes messages.

use tokio::time::Instant;

use crate::delta::Interval;
use crate::gossip::{Gossip, Head, Wants};
use crate::log::{Item, Run};
use crate::star::{Level, Star};
use crate::vector::Vector;

/// The maximum number of items per message. A node that lacks more sends another request.
pub(crate) const MAX_ITEMS: usize = 1024;

/// The maximum number of items sent at once to a node that has not reported what it holds.
const MAX_UNASKED_ITEMS: u64 = 64;

/// The part of a message that describes the sender's logs.
struct Content<T> {
    versions: Option<Interval>,
    news: Vec<Run<T>>,
    have: Vector,
    /// Whether, with this message, every item that the peer lacks is in flight.
    is_complete: bool,
}

impl<T: Item> Star<T> {
    /// Sends a peer the items that it lacks and that are not in flight. A message with items always requests a
    /// confirmation.
    pub(crate) fn send_news(&mut self, peer: usize, wants: Wants, now: Instant) {
        let limit = if self.must_ask_before_sending(peer) {
            0
        } else {
            MAX_ITEMS
        };
        let content = self.content(peer, self.links[peer].outgoing.sent, limit);
        let outgoing = &mut self.links[peer].outgoing;
        if content.is_complete {
            outgoing.complete(self.logs.version());
        } else {
            for run in &content.news {
                outgoing.in_transit.raise(run.origin, run.upto);
            }
        }
        self.send(peer, content, wants, now);
    }

    /// Asks a peer, which may be unreachable, to report its state and to send any missing items.
    pub(crate) fn send_question(&mut self, peer: usize, now: Instant) {
        let content = self.content(peer, self.links[peer].outgoing.acked, 0);
        self.send(peer, content, Wants::Answer, now);
    }

    /// Sends a peer the state of this node and of the link, without describing the logs.
    pub(crate) fn send_state(&mut self, peer: usize, now: Instant) {
        let empty_content = Content {
            versions: None,
            news: Vec::new(),
            have: Vector::default(),
            is_complete: false,
        };
        self.send(peer, empty_content, Wants::Nothing, now);
    }

    /// Returns whether this node would send many items to a peer that has not reported what it holds. Without this
    /// check, a restarted hub would send all nodes the items that they had just sent it.
    pub(crate) fn must_ask_before_sending(&self, peer: usize) -> bool {
        let has_reported_logs = self.links[peer].incoming.has_reported_logs;
        !has_reported_logs && self.missing_item_counts(peer).sum::<u64>() > MAX_UNASKED_ITEMS
    }

    /// Describes all changes to the logs since a version. Items that the peer has reported holding are omitted. Up to
    /// `limit` missing items are included, and the rest are only listed.
    fn content(&self, peer: usize, after: u64, limit: usize) -> Content<T> {
        let upto = self.logs.version();
        let mut content = Content {
            versions: Some(Interval { after, upto }),
            news: Vec::new(),
            have: Vector::default(),
            is_complete: true,
        };
        let mut room_left = limit;
        let outgoing = &self.links[peer].outgoing;
        for origin in self.logs.changed_since(after) {
            let upto = self.logs.upto(origin);
            if outgoing.reported.get(origin) >= upto {
                continue;
            }
            let mut covered_upto = self.expected_upto(peer, outgoing, origin);
            let lacks_items = covered_upto < upto && room_left > 0;
            if let Some(run) = lacks_items
                .then(|| self.logs.run(origin, covered_upto, room_left))
                .flatten()
            {
                room_left -= run.items.len();
                covered_upto = run.upto;
                content.news.push(run);
                if covered_upto == upto {
                    continue;
                }
            }
            content.have.raise(origin, upto);
            content.is_complete &= covered_upto >= upto;
        }
        content
    }

    fn send(&mut self, peer: usize, content: Content<T>, wants: Wants, now: Instant) {
        let Content {
            versions,
            news,
            mut have,
            ..
        } = content;
        let (hub, now_ms) = (self.hub(), self.ms(now));
        let wants = if news.is_empty() {
            wants
        } else {
            wants.max(Wants::Confirmation)
        };
        let waited = if peer == hub && !news.is_empty() {
            self.uplink.waiting_since.take()
        } else {
            None
        };
        let timetable = self.uplink.timetable.filter(|_| peer == hub);
        let round_at = timetable.map(|timetable| timetable.confirmed_at(now));
        let level = self.level_of(peer);
        let hubs = match level {
            Level::Hubs if self.hub == self.me => self.failover_hubs(),
            _ => Vec::new(),
        };
        let next_round = self.announced_round(level);
        let lead = self.lead().filter(|_| level == Level::Group);
        let link = &mut self.links[peer];
        if wants == Wants::Answer {
            // List the items that did arrive from incomplete intervals, so that the answer can omit them.
            for origin in link.incoming.origins_with_gaps() {
                have.raise(origin, self.logs.upto(origin));
            }
        }
        link.last_sent_version = self.logs.version();
        link.owed = None;
        let at = link.next_stamp(now_ms);
        if wants != Wants::Nothing {
            link.expect_confirmation(at, wants == Wants::Answer, round_at, now);
        }
        let ms_since = |since: Instant| (now - since).as_millis() as u64;
        let echo = link.stamp_received;
        let head = Head {
            versions,
            have,
            seen: link.incoming.base,
            wants,
            hub,
            waited: waited.map_or(0, ms_since),
            incarnation: self.origin.incarnation,
            peer: link.incarnation,
            at,
            echo: echo.map(|(stamp, since)| (stamp, ms_since(since))),
            next: next_round
                .map(|at| (at - now).as_millis() as u64)
                .filter(|&ms| ms > 0),
            lead: lead.map_or(0, |lead| lead.as_millis() as u64),
            hubs,
        };
        let head = Some(head);
        self.outgoing.push((peer, Gossip { news, head }));
        self.timers.invalidate(peer);
    }
}
