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
use crate::log::{Entry, Item, Log, LogId, Origin};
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

/// A position in one log.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Cursor(LogId, u64);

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
    Hub(Announcement),
    /// From a leaf to the hub, with the time for which the values may wait there.
    Leaf { may_wait: Option<Millis> },
    /// From one leaf to another, with how far the sender has read the hub's log. An answer also says whether the hub
    /// serves its sender.
    Peer { hub_cursor: Cursor, is_served: bool },
}

/// The hub's announcement.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Announcement {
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
    pub(crate) has_gap: bool,
    /// Whether the batch has ended a round trip that took too long.
    pub(crate) is_late: bool,
    /// Whether the batch answers this node's latest ask.
    pub(crate) ends_ask: bool,
}

/// What a node knows about one peer.
#[derive(Default)]
pub(crate) struct Link {
    peer_log: Option<LogId>,
    pub(crate) ours: Outgoing,
    theirs: Incoming,
    /// The peer's last clock, and when it arrived.
    heard: Option<(u64, Time)>,
    /// When we sent the newest batch that the peer has echoed.
    echoed: Option<Time>,
    /// When we sent an ask that has no answer yet.
    pub(crate) asked_at: Option<Time>,
}

/// How far the peer has got in our log.
#[derive(Default)]
pub(crate) struct Outgoing {
    /// The end of our last batch.
    sent: u64,
    pub(crate) acked: u64,
    /// The position up to which asks have yet to bring the peer.
    target: Option<u64>,
    /// How far the peer has read the hub's log, if it has answered an ask without reaching the target.
    hub_cursor: Option<Cursor>,
}

impl Outgoing {
    /// Returns the state for a peer that may lack anything in a log which ends at `end`. News starts from there.
    fn new(end: u64) -> Self {
        Self {
            sent: end,
            target: Some(end),
            ..Self::default()
        }
    }

    fn record_ack(&mut self, acked: u64, head: &Head) {
        // This can move backward, because the peer may have lost its cursor.
        self.acked = acked;
        if self.target.is_none_or(|target| target <= acked) {
            self.target = None;
            self.hub_cursor = None;
        } else if let Note::Peer { hub_cursor, .. } = head.note {
            self.hub_cursor = Some(hub_cursor);
        }
    }
}

/// How far we have got in the peer's log.
#[derive(Default)]
struct Incoming {
    /// How far we have read it without a gap.
    received: u64,
    /// How far we know it to reach.
    length: u64,
    /// The range of a batch that has overtaken an earlier one.
    early: Range<u64>,
}

impl Incoming {
    fn record_batch(&mut self, head: &Head, has_gap: bool) {
        let Cursor(sender, end) = head.end;
        // The rest of a cut ask or answer takes another ask, whereas the rest of the news is on its way.
        let has_rest = head.is_cut && head.kind != Kind::News;
        self.length = self.length.max(end.saturating_add(has_rest.into()));
        if !has_gap {
            self.received = self.received.max(end);
        } else if head.after.0 == sender {
            self.early = head.after.1..end;
        }
        if self.early.contains(&self.received) {
            self.received = self.early.end;
        }
    }
}

impl Link {
    /// Returns whether either side lacks entries that only an ask will bring.
    pub(crate) fn needs_repair(&self) -> bool {
        self.theirs.received < self.theirs.length || self.ours.target.is_some()
    }

    /// Returns whether the peer has echoed a batch that we sent at `time` or later.
    pub(crate) fn has_echoed(&self, time: Time) -> bool {
        self.echoed
            .is_some_and(|echoed| echoed.as_millis() >= time.as_millis())
    }

    /// Returns whether the peer is known to have an entry without being sent it.
    fn peer_has<T>(&self, entry: &Entry<T>) -> bool {
        entry.holder.is_some() && entry.holder == self.peer_log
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
    /// A leaf's latest checkpoints in the hub's current log, the oldest first.
    checkpoints: VecDeque<Checkpoint>,
    /// The end of the log that was on the disk.
    restored_end: u64,
    started_at: Instant,
}

impl<T: Item> Links<T> {
    pub(crate) fn new(cx: &Context, log: Log<T>) -> Self {
        let node = cx.index_of(cx.id());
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
        let index = self.cx.index_of(name);
        index.filter(|&index| index != self.origin.node)
    }

    pub(crate) fn link(&mut self, peer: usize) -> &mut Link {
        self.links.entry(peer).or_insert_with(|| Link {
            ours: Outgoing::new(self.restored_end),
            ..Link::default()
        })
    }

    /// Adds a value that this node publishes, and returns whether it is new.
    pub(crate) fn add_own(&mut self, value: &T) -> bool {
        self.add(value, Some(self.origin.log_id()))
    }

    fn add(&mut self, value: &T, holder: Option<LogId>) -> bool {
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
            .filter(|(_, entry)| entry.holder == Some(self.origin.log_id()))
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
        let sent = self.link(HUB).ours.sent;
        let hub = &self.links[&HUB];
        self.log.after(sent).any(|(_, entry)| !hub.peer_has(entry))
    }

    /// Sends the entries since the last batch, in as many messages as that takes.
    pub(crate) fn send_news(&mut self, peer: usize, note: &Note) {
        loop {
            let sent = self.link(peer).ours.sent;
            self.send(peer, Kind::News, sent, self.cursor(sent), note.clone());
            if self.link(peer).ours.sent == self.log.end() {
                return;
            }
        }
    }

    /// Sends one message of the entries that a peer has not acknowledged, and asks for those that we lack.
    pub(crate) fn send_ask(&mut self, peer: usize, note: Note) {
        let now = self.now();
        let end = self.log.end();
        let own_hub_cursor = self.hub_cursor();
        let link = self.link(peer);
        link.asked_at = Some(now);
        link.ours.target = Some(end);
        // Until another leaf says otherwise, assume that it has received the same rounds as we have.
        let hub_cursor = link.ours.hub_cursor.unwrap_or(own_hub_cursor);
        self.resend(peer, Kind::Ask, (peer != HUB).then_some(hub_cursor), note);
    }

    pub(crate) fn send_answer(&mut self, ask: &Arrival, note: Note) {
        let hub_cursor = match ask.note {
            Note::Peer { hub_cursor, .. } => Some(hub_cursor),
            Note::Hub(_) | Note::Leaf { .. } => None,
        };
        self.resend(ask.peer, Kind::Answer, hub_cursor, note);
    }

    /// Sends a batch that starts at the peer's last acknowledgement. If the peer has read the hub's log up to
    /// `hub_cursor`, the batch can start at the matching checkpoint instead.
    fn resend(&mut self, peer: usize, kind: Kind, hub_cursor: Option<Cursor>, note: Note) {
        let acked = self.link(peer).ours.acked;
        if let Some(hub_cursor) = hub_cursor
            && let Some(checkpoint) = self.find_checkpoint(hub_cursor)
            && checkpoint.own_position > acked
        {
            self.send(peer, kind, checkpoint.own_position, hub_cursor, note);
        } else {
            self.send(peer, kind, acked, self.cursor(acked), note);
        }
    }

    /// Sends a leaf the newest values out of turn, so that they do not wait behind a long backlog.
    fn send_newest(&self, peer: usize) {
        let newest = self.log.values().rev().take(MAX_VALUES / 4);
        let gossip = Gossip {
            values: newest.collect(),
            head: None,
        };
        self.cx.send(&self.cx.nodes()[peer], &gossip);
    }

    /// Sends one batch, with the entries after position `start`.
    fn send(&mut self, peer: usize, kind: Kind, start: u64, after: Cursor, note: Note) {
        let now = self.now();
        let link = self.links.get_mut(&peer).expect("the caller has used it");
        let mut entries = self
            .log
            .after(start)
            .filter(|(_, entry)| !link.peer_has(entry));
        let values = entries
            .by_ref()
            .take(MAX_VALUES)
            .map(|(_, entry)| &entry.value)
            .collect();
        let first_left_out = entries.next().map(|(position, _)| position);
        let end = first_left_out.map_or(self.log.end(), |position| position - 1);
        drop(entries);
        link.ours.sent = link.ours.sent.max(end);

        let is_between_leaves = matches!(note, Note::Peer { .. });
        let head = Head {
            kind,
            after,
            end: Cursor(self.origin.log_id(), end),
            is_cut: first_left_out.is_some(),
            ack: link.peer_log.map(|log| Cursor(log, link.theirs.received)),
            clock: now.as_millis() as u64,
            echo: link.heard.map(|(clock, at)| (clock, (now - at).into())),
            note,
        };
        let head = Some(Box::new(head));
        self.cx
            .send(&self.cx.nodes()[peer], &Gossip::<&T> { values, head });
        if is_between_leaves && first_left_out.is_some() {
            self.send_newest(peer);
        }
    }

    /// Adds a message's values to the log, and returns the new ones. If the message is a batch, also moves the
    /// cursors and describes it.
    pub(crate) fn receive(&mut self, peer: usize, gossip: Gossip<T>) -> (Vec<T>, Option<Arrival>) {
        let Gossip { mut values, head } = gossip;
        let Some(head) = head else {
            values.retain(|value| self.add(value, None));
            return (values, None);
        };
        let Cursor(sender, _) = head.end;
        self.reset_if_restarted(peer, sender);
        let has_values = !values.is_empty();
        values.retain(|value| {
            let is_new = self.add(value, Some(sender));
            if peer == HUB && !is_new {
                self.log.set_holder(value, sender);
            }
            is_new
        });

        let now = self.now();
        self.link(peer).heard = Some((head.clock, now));
        let mut arrival = Arrival {
            peer,
            kind: head.kind,
            note: head.note.clone(),
            has_values,
            has_new_values: !values.is_empty(),
            has_gap: true,
            is_late: false,
            ends_ask: false,
        };
        // A sender that has never heard from us acknowledges nothing.
        let Cursor(addressee, acked) = head.ack.unwrap_or(self.cursor(0));
        if addressee == self.origin.log_id() {
            arrival.has_gap = !self.has_read(peer, head.after);
            self.move_cursors(peer, &head, acked, arrival.has_gap);
            self.read_echo(&head, &mut arrival);
        } else {
            // The batch was meant for an earlier run of this node, and leaves out the values that came from there.
            let theirs = &mut self.link(peer).theirs;
            theirs.length = theirs.length.max(head.end.1);
        }
        (values, Some(arrival))
    }

    /// Forgets all about a peer that has restarted, because it may have lost its disk.
    fn reset_if_restarted(&mut self, peer: usize, peer_log: LogId) {
        let end = self.log.end();
        let link = self.link(peer);
        if link
            .peer_log
            .replace(peer_log)
            .is_none_or(|known| known == peer_log)
        {
            return;
        }
        link.ours = Outgoing::new(end);
        link.theirs = Incoming::default();
        if peer == HUB {
            self.checkpoints.clear();
        }
    }

    /// Returns whether we have read a peer's log, or the hub's, up to a cursor.
    fn has_read(&self, peer: usize, Cursor(log, position): Cursor) -> bool {
        let link = &self.links[&peer];
        let Cursor(hub_log, hub_position) = self.hub_cursor();
        (Some(log) == link.peer_log && position <= link.theirs.received)
            || (log == hub_log && position <= hub_position)
    }

    fn move_cursors(&mut self, peer: usize, head: &Head, acked: u64, has_gap: bool) {
        let link = self.link(peer);
        link.ours.record_ack(acked, head);
        link.theirs.record_batch(head, has_gap);
        // A checkpoint needs the hub's whole log, because a key that a part of it lacks may have moved further on.
        // And the batch must be the newest, or our log could have entries that the hub has sent since.
        let is_newest = head.end.1 == link.theirs.length;
        if peer == HUB && is_newest && !head.is_cut && !link.needs_repair() {
            self.add_checkpoint();
        }
    }

    /// Measures the round trip that a batch completes.
    fn read_echo(&mut self, head: &Head, arrival: &mut Arrival) {
        let Some((clock, held)) = head.echo else {
            return;
        };
        let now = self.now();
        let sent_at = Duration::from_millis(clock).min(now);
        let round_trip = (now - sent_at).saturating_sub(held.into());
        // The hub repeats its echo in every round until we send again. One slow message must not count many times.
        let is_timely = if arrival.peer == HUB && self.link(HUB).has_echoed(sent_at) {
            round_trip <= self.round_trips.timeout()
        } else {
            self.round_trips.add(round_trip, now)
        };
        arrival.is_late = !is_timely;

        let link = self.link(arrival.peer);
        link.echoed = link.echoed.max(Some(sent_at));
        if head.kind == Kind::Answer && link.asked_at.is_some_and(|at| link.has_echoed(at)) {
            link.asked_at = None;
            arrival.ends_ask = true;
        }
    }

    /// Records that we have the hub's whole log. That has our entries up to the first which the hub has neither
    /// acknowledged nor sent.
    fn add_checkpoint(&mut self) {
        let hub = &self.links[&HUB];
        let last = self.checkpoints.back().copied();
        let shared = hub.ours.acked.max(last.unwrap_or_default().own_position);
        let first_unshared = self
            .log
            .after(shared)
            .find(|(_, entry)| !hub.peer_has(entry));
        let checkpoint = Checkpoint {
            hub_position: hub.theirs.received,
            own_position: first_unshared.map_or(self.log.end(), |(position, _)| position - 1),
        };
        if last != Some(checkpoint) {
            self.checkpoints.push_back(checkpoint);
        }
        if self.checkpoints.len() > MAX_CHECKPOINTS {
            self.checkpoints.pop_front();
        }
    }

    /// Returns the end of the hub's log at the last checkpoint. Without one, returns a cursor that is not in the
    /// hub's log, and so matches no checkpoint of a peer.
    pub(crate) fn hub_cursor(&self) -> Cursor {
        let hub_log = self.links.get(&HUB).and_then(|hub| hub.peer_log);
        hub_log
            .zip(self.checkpoints.back())
            .map_or(self.cursor(0), |(log, last)| Cursor(log, last.hub_position))
    }

    /// Returns the last checkpoint that applies to a peer which has read the hub's log up to a cursor.
    fn find_checkpoint(&self, Cursor(log, position): Cursor) -> Option<Checkpoint> {
        let is_same_hub = log == self.hub_cursor().0;
        self.checkpoints
            .iter()
            .copied()
            .rfind(|checkpoint| is_same_hub && checkpoint.hub_position <= position)
    }

    fn cursor(&self, position: u64) -> Cursor {
        Cursor(self.origin.log_id(), position)
    }
}
