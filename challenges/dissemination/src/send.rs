//! Builds outgoing messages and queues them for sending.
//!
//! The nodes spread *items* (published values) through a *hub*, a node that relays the items in periodic batches called
//! *rounds*. Each node keeps one log of items per *origin* (publishing node). Each change to a node's logs gets the
//! next *version* number, and a message describes the changes in an interval of versions.
//!
//! A message can ask for one of two kinds of reply. A *confirmation* only acknowledges the message. An *answer* is sent
//! immediately, and contains the items that the requesting node is missing.

use tokio::time::Instant;

use crate::delta::Interval;
use crate::gossip::{ExpectedReply, Gossip, Header};
use crate::log::{Item, Run};
use crate::star::{Level, StarNode};
use crate::vector::Vector;

/// The maximum number of items per message. If the receiver is still missing items afterward, it asks for the rest.
pub(crate) const MAX_ITEMS: usize = 1024;

/// The maximum number of items to send at once to a peer that has not yet reported which items it holds.
const MAX_UNSOLICITED_ITEMS: u64 = 64;

/// The part of a message that describes the sender's logs.
struct LogDelta<T> {
    /// The versions that the message covers, or `None` if it does not describe the logs.
    versions: Option<Interval>,
    /// The items that the message carries. Each `Run` is a segment of one log.
    news: Vec<Run<T>>,
    /// The items that the sender holds but leaves out of the message. For each origin, the vector gives the sequence
    /// number of the last such item.
    have: Vector,
    /// Whether this message and the messages in flight together contain every item that the peer is missing.
    is_complete: bool,
}

impl<T: Item> StarNode<T> {
    /// Sends a peer the items that it is missing, except items that are already in flight. If any items are sent, the
    /// message asks for at least a confirmation, regardless of `expected_reply`.
    pub(crate) fn send_missing_items(
        &mut self,
        peer: usize,
        expected_reply: ExpectedReply,
        now: Instant,
    ) {
        let limit = if self.must_probe_before_sending(peer) {
            0
        } else {
            MAX_ITEMS
        };
        let delta = self.build_delta(peer, self.links[peer].outgoing.sent_version, limit);
        let outgoing = &mut self.links[peer].outgoing;
        if delta.is_complete {
            outgoing.mark_all_sent(self.logs.version());
        } else {
            for run in &delta.news {
                outgoing.in_flight.raise(run.origin, run.upto);
            }
        }
        self.queue_message(peer, delta, expected_reply, now);
    }

    /// Sends a *probe* to a peer that may be unreachable. A probe carries no items, and asks the peer to report its
    /// state and to send the items that this node is missing.
    pub(crate) fn send_probe(&mut self, peer: usize, now: Instant) {
        let delta = self.build_delta(peer, self.links[peer].outgoing.acked_version, 0);
        self.queue_message(peer, delta, ExpectedReply::Answer, now);
    }

    /// Sends a peer a message that has only header fields, such as timestamps and an acknowledgement. The message does
    /// not describe this node's logs.
    pub(crate) fn send_header_only(&mut self, peer: usize, now: Instant) {
        let empty_delta = LogDelta {
            versions: None,
            news: Vec::new(),
            have: Vector::default(),
            is_complete: false,
        };
        self.queue_message(peer, empty_delta, ExpectedReply::Nothing, now);
    }

    /// Returns whether this node must probe the peer before sending items. That is the case if there are many items to
    /// send and the peer has not reported which items it holds. Without the probe, a restarted hub would send items
    /// back to nodes that already have them.
    pub(crate) fn must_probe_before_sending(&self, peer: usize) -> bool {
        let has_reported_logs = self.links[peer].incoming.has_reported_logs;
        !has_reported_logs && self.missing_item_counts(peer).sum::<u64>() > MAX_UNSOLICITED_ITEMS
    }

    /// Describes the changes to the logs since version `after`, but skips any log that the peer has reported holding in
    /// full. The result carries at most `limit` items that the peer is missing. The items that it does not carry are
    /// listed in `have`.
    fn build_delta(&self, peer: usize, after: u64, limit: usize) -> LogDelta<T> {
        let upto = self.logs.version();
        let mut delta = LogDelta {
            versions: Some(Interval { after, upto }),
            news: Vec::new(),
            have: Vector::default(),
            is_complete: true,
        };
        let mut remaining_capacity = limit;
        let outgoing = &self.links[peer].outgoing;
        for origin in self.logs.changed_since(after) {
            let upto = self.logs.highest_item_number(origin);
            if outgoing.reported_items.get(origin) >= upto {
                continue;
            }
            let mut covered_upto = self.expected_upto(peer, outgoing, origin);
            let should_include_items = covered_upto < upto && remaining_capacity > 0;
            if let Some(run) = should_include_items
                .then(|| self.logs.read_run(origin, covered_upto, remaining_capacity))
                .flatten()
            {
                remaining_capacity -= run.items.len();
                covered_upto = run.upto;
                delta.news.push(run);
                if covered_upto == upto {
                    continue;
                }
            }
            delta.have.raise(origin, upto);
            delta.is_complete &= covered_upto >= upto;
        }
        delta
    }

    fn queue_message(
        &mut self,
        peer: usize,
        delta: LogDelta<T>,
        expected_reply: ExpectedReply,
        now: Instant,
    ) {
        let LogDelta {
            versions,
            news: runs,
            mut have,
            ..
        } = delta;
        let (hub, now_ms) = (self.hub(), self.elapsed_ms(now));
        let expected_reply = if runs.is_empty() {
            expected_reply
        } else {
            expected_reply.max(ExpectedReply::Confirmation)
        };
        let waiting_since = if peer == hub && !runs.is_empty() {
            self.uplink.waiting_since.take()
        } else {
            None
        };
        let timetable = self.uplink.timetable.filter(|_| peer == hub);
        let confirmation_expected_at =
            timetable.map(|timetable| timetable.expected_confirmation_at(now));
        // A large cluster is divided into groups, each with its own hub. The level says whether the peer is in this
        // node's group or is another group's hub.
        let level = self.level_of(peer);
        let hubs = match level {
            Level::Hubs if self.hub == self.me => self.failover_hubs(),
            _ => Vec::new(),
        };
        let next_round_at = self.round_time_to_announce(level);
        // The *lead time* says how long before each round a group's items must reach the group's hub.
        let lead_time = self.exchange_lead_time().filter(|_| level == Level::Group);
        let link = &mut self.links[peer];
        if expected_reply == ExpectedReply::Answer {
            // This node may have received only part of the items that the peer has announced. List the items that did
            // arrive, so that the peer can omit them from its answer.
            for origin in link.incoming.origins_with_gaps() {
                have.raise(origin, self.logs.highest_item_number(origin));
            }
        }
        link.last_sent_version = self.logs.version();
        link.owed_confirmation = None;
        let timestamp = link.next_timestamp(now_ms);
        if expected_reply != ExpectedReply::Nothing {
            link.expect_confirmation(
                timestamp,
                expected_reply == ExpectedReply::Answer,
                confirmation_expected_at,
                now,
            );
        }
        let ms_since = |since: Instant| (now - since).as_millis() as u64;
        let echo = link.last_received_timestamp;
        let header = Header {
            versions,
            have,
            seen: link.incoming.complete_version,
            wants: expected_reply,
            hub,
            waited: waiting_since.map_or(0, ms_since),
            incarnation: self.origin.incarnation,
            peer: link.incarnation,
            at: timestamp,
            echo: echo.map(|(timestamp, received_at)| (timestamp, ms_since(received_at))),
            next: next_round_at
                .map(|round_at| (round_at - now).as_millis() as u64)
                .filter(|&ms| ms > 0),
            lead: lead_time.map_or(0, |time| time.as_millis() as u64),
            hubs,
            check: None,
        };
        let header = Some(header);
        self.outgoing.push((
            peer,
            Gossip {
                news: runs,
                head: header,
            },
        ));
        self.timers.invalidate(peer);
    }
}
