//! The messages between two nodes, and the cursors with which each node tracks what the other has.
//!
//! A node sends its log in *batches*. A batch has the entries of a range of positions, and acknowledges how far
//! the sender has read the receiver's log. The receiver keeps the values of every batch, but advances its cursor
//! only if the batch continues where the cursor is. A lost batch thus leaves a gap, which both sides can see.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::Duration;

use glomers::Context;
use rand::RngExt;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::journal;
use crate::log::{Entry, Incarnation, Item, Log, Origin};
use crate::pace::{Millis, Network, RoundTrips, Time};

/// The index of the hub in the list of nodes.
pub(crate) const HUB: usize = 0;

/// The most values in one message.
const MAX_VALUES: usize = 1024;

/// The most checkpoints that a leaf keeps. A peer that has missed more rounds gets values that it already has.
const MAX_CHECKPOINTS: usize = 1024;

/// A message from one node to another. To receive it, add the variant `Gossip(Gossip<T>)` to the node's requests.
///
/// The format is internal and may change, so all nodes of a cluster must run the same build.
#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename = "gossip")]
pub struct Gossip<T> {
    #[serde(default = "Vec::new", skip_serializing_if = "Vec::is_empty")]
    values: Vec<T>,
    /// The header of a batch. Values that are sent directly have none.
    #[serde(skip_serializing_if = "Option::is_none")]
    head: Option<Box<Head>>,
}

#[derive(Debug, Serialize, Deserialize)]
struct Head {
    kind: Kind,
    /// What the receiver must have for the batch to leave no gap. This is a position in the sender's log, or
    /// in the hub's if the batch starts at a [`Checkpoint`].
    after: Cursor,
    /// The position in the sender's log up to which the batch reaches.
    end: Cursor,
    /// Whether the sender's log goes on after `end`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_cut: bool,
    /// How far the sender has read the receiver's log, if it has ever heard from the receiver.
    ack: Option<Cursor>,
    /// The sender's clock, in milliseconds.
    clock: u64,
    /// The last `clock` that the sender has received, and the time since then. This measures a round trip.
    echo: Option<(u64, Millis)>,
    note: Note,
}

/// A position in the log of one incarnation.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Cursor(Incarnation, u64);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Kind {
    /// The entries since the last batch. Without faults, there is no other kind, and nothing is sent twice.
    News,
    /// The entries since the last acknowledgement. The receiver answers at once.
    Ask,
    /// The entries that the sender of an ask lacks.
    Answer,
}

/// What a batch says besides its values.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Note {
    /// From the hub to a leaf.
    Hub(Round),
    /// From a leaf to the hub, with the time for which the values may wait there.
    Leaf { may_wait: Option<Millis> },
    /// From one leaf to another, with how far the sender has read the hub's log, and whether the hub serves it.
    Peer {
        hub_cursor: Option<Cursor>,
        is_served: bool,
    },
}

/// The hub's announcement.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Round {
    /// The hub promises another round within this time.
    pub(crate) within: Millis,
    /// The time until the next regular round, if the leaf should hold its values back for it.
    pub(crate) next: Option<Millis>,
    pub(crate) network: Option<Network>,
    /// Whether the leaf must reply at once.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_roll_call: bool,
    /// The leaves that have not replied to a roll call.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) unreached: Vec<usize>,
}

/// A batch that has been received.
pub(crate) struct Arrival {
    pub(crate) peer: usize,
    pub(crate) kind: Kind,
    pub(crate) note: Note,
    pub(crate) has_values: bool,
    pub(crate) has_new_values: bool,
    pub(crate) leaves_gap: bool,
    /// Whether the batch has ended a round trip that took too long.
    pub(crate) is_late: bool,
    /// Whether the batch answers this node's latest ask.
    pub(crate) ends_ask: bool,
}

/// What a node knows about one peer.
#[derive(Default)]
pub(crate) struct Link {
    incarnation: Option<Incarnation>,
    /// Positions in our log: the end of our last batch, and the peer's last acknowledgement.
    sent: u64,
    pub(crate) acked: u64,
    /// The position in our log up to which asks must bring the peer, or 0 once they have.
    target: u64,
    /// Positions in the peer's log: how far we have read it without a gap, and how far we know it to reach.
    received: u64,
    length: u64,
    /// The range of a batch that has overtaken an earlier one.
    early: Range<u64>,
    /// The peer's last clock, and when it arrived.
    heard: Option<(u64, Time)>,
    /// When we sent the newest batch that the peer has echoed.
    echoed: Option<Time>,
    /// When we sent an ask that has no answer yet.
    pub(crate) asked_at: Option<Time>,
}

impl Link {
    /// Returns a link to a peer that may lack anything in a log which ends at `end`. News starts from there.
    fn new(end: u64) -> Self {
        Self {
            sent: end,
            target: end,
            ..Self::default()
        }
    }

    /// Returns whether either side lacks entries that only an ask will bring.
    pub(crate) fn needs_repair(&self) -> bool {
        self.received < self.length || self.acked < self.target
    }

    /// Returns whether the peer has echoed a batch that we sent at `time` or later.
    pub(crate) fn has_echoed(&self, time: Time) -> bool {
        self.echoed
            .is_some_and(|echoed| echoed.as_millis() >= time.as_millis())
    }

    /// Returns whether the peer is known to have an entry without being sent it.
    fn holds<T>(&self, entry: &Entry<T>) -> bool {
        entry.holder.is_some() && entry.holder == self.incarnation
    }
}

/// Says that a node which has the hub's log up to `hub_position` also has ours up to `own_position`.
///
/// Two leaves exchange nothing until the hub fails, so they have no cursors for each other. But both have read
/// the hub's log. A checkpoint lets them skip that shared history, however long it is.
#[derive(Clone, Copy, Default, PartialEq)]
struct Checkpoint {
    hub_position: u64,
    own_position: u64,
}

/// A node's log, and its links to all peers.
pub(crate) struct Links<T: Item> {
    cx: Context,
    pub(crate) origin: Origin,
    pub(crate) log: Log<T>,
    pub(crate) round_trips: RoundTrips,
    links: BTreeMap<usize, Link>,
    /// A leaf's latest checkpoints with the hub's current incarnation, the oldest first.
    checkpoints: VecDeque<Checkpoint>,
    /// The end of the log that was on the disk.
    restored_end: u64,
    started_at: Instant,
}

impl<T: Item> Links<T> {
    pub(crate) fn new(cx: &Context, log: Log<T>) -> Self {
        let node = cx.nodes().iter().position(|node| **node == *cx.id());
        Self {
            cx: cx.clone(),
            origin: Origin {
                node: node.expect("a node is in the list of nodes"),
                incarnation: cx.rng().random(),
            },
            restored_end: log.end(),
            log,
            round_trips: RoundTrips::default(),
            links: BTreeMap::new(),
            checkpoints: VecDeque::new(),
            started_at: Instant::now(),
        }
    }

    pub(crate) fn now(&self) -> Time {
        self.started_at.elapsed()
    }

    pub(crate) fn leaves(&self) -> Range<usize> {
        HUB + 1..self.cx.nodes().len()
    }

    pub(crate) fn find_peer(&self, name: &str) -> Option<usize> {
        let index = self.cx.nodes().iter().position(|node| **node == *name);
        index.filter(|&index| index != self.origin.node)
    }

    pub(crate) fn link(&mut self, peer: usize) -> &mut Link {
        self.links
            .entry(peer)
            .or_insert_with(|| Link::new(self.restored_end))
    }

    /// Adds a value that this node publishes, and returns whether it is new.
    pub(crate) fn add_own(&mut self, value: &T) -> bool {
        self.add(value, Some(self.origin.incarnation))
    }

    fn add(&mut self, value: &T, holder: Option<Incarnation>) -> bool {
        let is_new = self.log.add(value, holder);
        if is_new {
            journal::store(&self.cx, value, &self.log);
        }
        is_new
    }

    /// Sends the values that this node has published after `position` straight to all other leaves, and perhaps the hub.
    pub(crate) fn send_directly(&self, position: u64, includes_hub: bool) {
        let own_values: Vec<&T> = self
            .log
            .after(position)
            .filter(|(_, entry)| entry.holder == Some(self.origin.incarnation))
            .map(|(_, entry)| &entry.value)
            .collect();
        for values in own_values.chunks(MAX_VALUES) {
            let gossip = Gossip {
                values: values.to_vec(),
                head: None,
            };
            // The hub is a leaf's first peer.
            for peer in self.cx.peers().iter().skip(usize::from(!includes_hub)) {
                self.cx.send(peer, &gossip);
            }
        }
    }

    /// Returns whether the log has an entry that the hub may lack and has not been sent.
    pub(crate) fn has_news_for_hub(&mut self) -> bool {
        let sent = self.link(HUB).sent;
        let hub = &self.links[&HUB];
        self.log.after(sent).any(|(_, entry)| !hub.holds(entry))
    }

    /// Sends the entries since the last batch, in as many messages as that takes.
    pub(crate) fn send_news(&mut self, peer: usize, note: &Note) {
        loop {
            let sent = self.link(peer).sent;
            self.send(peer, Kind::News, sent, self.cursor(sent), note.clone());
            if self.link(peer).sent == self.log.end() {
                return;
            }
        }
    }

    /// Sends one message of the entries that a peer has not acknowledged, and asks for those that we lack.
    /// Skips what the peer has from the hub, assuming that it has read the hub's log up to `hub_cursor`.
    pub(crate) fn ask(&mut self, peer: usize, hub_cursor: Option<Cursor>, note: Note) {
        self.link(peer).asked_at = Some(self.now());
        self.link(peer).target = self.log.end();
        self.resend(peer, Kind::Ask, hub_cursor, note);
    }

    pub(crate) fn answer(&mut self, ask: &Arrival, note: Note) {
        let hub_cursor = match ask.note {
            Note::Peer { hub_cursor, .. } => hub_cursor,
            Note::Hub(_) | Note::Leaf { .. } => None,
        };
        self.resend(ask.peer, Kind::Answer, hub_cursor, note);
    }

    fn resend(&mut self, peer: usize, kind: Kind, hub_cursor: Option<Cursor>, note: Note) {
        let acked = self.link(peer).acked;
        let shared = hub_cursor
            .and_then(|cursor| Some((self.shared_position(cursor)?, cursor)))
            .filter(|&(position, _)| position > acked);
        let (start, after) = shared.unwrap_or((acked, self.cursor(acked)));
        self.send(peer, kind, start, after, note);
    }

    /// Sends one batch, with the entries after position `start`.
    fn send(&mut self, peer: usize, kind: Kind, start: u64, after: Cursor, note: Note) {
        let now = self.now();
        let link = self.links.get_mut(&peer).expect("the caller has used it");
        let mut entries = self
            .log
            .after(start)
            .filter(|(_, entry)| !link.holds(entry));
        let values = entries
            .by_ref()
            .take(MAX_VALUES)
            .map(|(_, entry)| &entry.value)
            .collect();
        let first_left_out = entries.next().map(|(position, _)| position);
        let end = first_left_out.map_or(self.log.end(), |position| position - 1);
        drop(entries);
        link.sent = link.sent.max(end);

        let head = Head {
            kind,
            after,
            end: Cursor(self.origin.incarnation, end),
            is_cut: first_left_out.is_some(),
            ack: link.incarnation.map(|peer| Cursor(peer, link.received)),
            clock: now.as_millis() as u64,
            echo: link.heard.map(|(clock, at)| (clock, (now - at).into())),
            note,
        };
        let head = Some(Box::new(head));
        self.cx
            .send(&self.cx.nodes()[peer], &Gossip::<&T> { values, head });
    }

    /// Adds a message's values to the log, and returns the new ones. Also returns the message's header, if any.
    pub(crate) fn receive(&mut self, peer: usize, gossip: Gossip<T>) -> (Vec<T>, Option<Arrival>) {
        let Gossip { mut values, head } = gossip;
        let has_values = !values.is_empty();
        let sender = head.as_ref().map(|head| head.end.0);
        if let Some(sender) = sender {
            self.greet(peer, sender);
        }
        values.retain(|value| {
            let is_new = self.add(value, sender);
            if let Some(hub) = sender.filter(|_| peer == HUB && !is_new) {
                self.log.set_holder(value, hub);
            }
            is_new
        });
        let arrival = head.map(|head| {
            let leaves_gap = !self.move_cursors(peer, &head);
            let is_late = !self.measure_round_trip(peer, &head);
            let link = self.link(peer);
            let ends_ask =
                head.kind == Kind::Answer && link.asked_at.is_some_and(|at| link.has_echoed(at));
            if ends_ask {
                link.asked_at = None;
            }
            Arrival {
                peer,
                kind: head.kind,
                note: head.note,
                has_values,
                has_new_values: !values.is_empty(),
                leaves_gap,
                is_late,
                ends_ask,
            }
        });
        (values, arrival)
    }

    /// Forgets all about a peer that has restarted, because it may have lost its disk.
    fn greet(&mut self, peer: usize, incarnation: Incarnation) {
        let end = self.log.end();
        let link = self.link(peer);
        let has_restarted = link.incarnation.is_some_and(|known| known != incarnation);
        if has_restarted {
            *link = Link {
                asked_at: link.asked_at,
                ..Link::new(end)
            };
        }
        link.incarnation = Some(incarnation);
        if has_restarted && peer == HUB {
            self.checkpoints.clear();
        }
    }

    /// Records a batch's acknowledgement and range, and returns whether the range continues what we have read.
    fn move_cursors(&mut self, peer: usize, head: &Head) -> bool {
        let Cursor(sender, end) = head.end;
        // A batch for an earlier incarnation of this node leaves out the values that came from there.
        let own_incarnation = self.origin.incarnation;
        let ack = head.ack.unwrap_or(self.cursor(0));
        let is_for_us = ack.0 == own_incarnation;
        let received = Cursor(sender, self.link(peer).received);
        let is_gapless = is_for_us
            && [Some(received), self.hub_cursor()]
                .into_iter()
                .flatten()
                .any(|Cursor(log, position)| log == head.after.0 && position >= head.after.1);

        let link = self.link(peer);
        link.acked = if is_for_us { ack.1 } else { 0 };
        if link.acked >= link.target {
            link.target = 0;
        }
        // The rest of a cut ask or answer takes another ask, whereas the rest of the news is on its way.
        let has_rest = head.is_cut && head.kind != Kind::News;
        link.length = link.length.max(end.saturating_add(has_rest.into()));
        if is_gapless {
            link.received = link.received.max(end);
        } else if is_for_us && head.after.0 == sender {
            link.early = head.after.1..end;
        }
        if link.early.contains(&link.received) {
            link.received = link.early.end;
        }
        if peer == HUB && is_gapless && !head.is_cut && end == link.length {
            self.add_checkpoint();
        }
        is_gapless
    }

    /// Returns `false` if the batch ends a round trip that took too long.
    fn measure_round_trip(&mut self, peer: usize, head: &Head) -> bool {
        let now = self.now();
        self.link(peer).heard = Some((head.clock, now));
        let is_for_us = head.ack.is_some_and(|ack| ack.0 == self.origin.incarnation);
        let Some((clock, held)) = head.echo.filter(|_| is_for_us) else {
            return true;
        };
        let sent_at = Duration::from_millis(clock).min(now);
        let link = self.link(peer);
        link.echoed = link.echoed.max(Some(sent_at));
        let round_trip = (now - sent_at).saturating_sub(held.into());
        self.round_trips.add(round_trip, now)
    }

    /// Records that we have the hub's whole log. That has our entries up to the first which the hub has neither
    /// acknowledged nor sent.
    fn add_checkpoint(&mut self) {
        let hub = &self.links[&HUB];
        let last = self.checkpoints.back().copied();
        let shared = hub.acked.max(last.unwrap_or_default().own_position);
        let first_unshared = self.log.after(shared).find(|(_, entry)| !hub.holds(entry));
        let checkpoint = Checkpoint {
            hub_position: hub.received,
            own_position: first_unshared.map_or(self.log.end(), |(position, _)| position - 1),
        };
        if last != Some(checkpoint) {
            self.checkpoints.push_back(checkpoint);
        }
        if self.checkpoints.len() > MAX_CHECKPOINTS {
            self.checkpoints.pop_front();
        }
    }

    /// Returns the end of the hub's log when this leaf last had all of it.
    pub(crate) fn hub_cursor(&self) -> Option<Cursor> {
        let position = self.checkpoints.back()?.hub_position;
        Some(Cursor(self.links[&HUB].incarnation?, position))
    }

    /// Returns how much of our log a peer has if it has the hub's log up to a cursor.
    fn shared_position(&self, Cursor(hub, position): Cursor) -> Option<u64> {
        self.hub_cursor().filter(|own| own.0 == hub)?;
        self.checkpoints
            .iter()
            .rfind(|checkpoint| checkpoint.hub_position <= position)
            .map(|checkpoint| checkpoint.own_position)
    }

    fn cursor(&self, position: u64) -> Cursor {
        Cursor(self.origin.incarnation, position)
    }
}
