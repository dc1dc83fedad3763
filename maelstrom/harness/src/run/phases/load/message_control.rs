//! Executes commands that hold, drop or deliver individual messages. A user enters the commands interactively or
//! schedules them in advance.

use std::collections::BTreeMap;

use serde_json::Value as Json;

use crate::cluster::net::{Body, EndpointId, InFlight, Role};
use crate::run::observer::{Event, Observer};

/// The maximum number of entries in `MessageControl::link_positions`. It is large enough to cover all messages in
/// flight.
const MAX_LINK_POSITIONS: usize = 1 << 16;

/// The action that a command applies to a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MessageAction {
    Hold,
    Drop,
    Deliver,
}

/// A message's position on its link. `(sender, receiver, n)` stands for the nth message from that sender to that
/// receiver, counting from 1.
pub(super) type LinkPosition = (EndpointId, EndpointId, u64);

/// Tracks the messages between servers (nodes and services), so that commands can refer to those messages.
#[derive(Default)]
pub(super) struct MessageControl {
    in_flight: InFlight,
    /// The number of messages sent so far, by sender and receiver.
    sent_counts: BTreeMap<(EndpointId, EndpointId), u64>,
    /// The link positions of recent messages, by message ID.
    link_positions: BTreeMap<u64, LinkPosition>,
    /// The bodies of the same messages.
    bodies: BTreeMap<LinkPosition, Body>,
    /// The messages that commands have named, with their types once they have been sent.
    named: BTreeMap<LinkPosition, Option<String>>,
    /// The actions requested for messages that have not been sent yet.
    pending_actions: BTreeMap<LinkPosition, MessageAction>,
    /// The IDs of the messages that are held by a `Hold` command.
    held_ids: Vec<u64>,
    /// Whether every message is held until a command delivers it.
    holds_all: bool,
}

impl Observer for MessageControl {
    fn observe(&mut self, event: Event<'_>) {
        if let Event::Sent(sent) = event
            && sent.named_src.role != Role::Client
            && sent.dest.role != Role::Client
        {
            self.record_sent(sent.named_src.id, sent.dest.id, sent.id, sent.body);
        }
    }
}

impl MessageControl {
    pub(super) fn new(in_flight: InFlight) -> MessageControl {
        MessageControl {
            in_flight,
            ..MessageControl::default()
        }
    }

    /// Assigns a link position to a message that was just sent, and applies any action that was requested for that
    /// position.
    fn record_sent(&mut self, src: EndpointId, dest: EndpointId, id: u64, body: &Body) {
        let count = self.sent_counts.entry((src, dest)).or_default();
        *count += 1;
        let link_position = (src, dest, *count);
        self.link_positions.insert(id, link_position);
        self.bodies.insert(link_position, body.clone());
        if self.link_positions.len() > MAX_LINK_POSITIONS
            && let Some((_, oldest)) = self.link_positions.pop_first()
        {
            self.bodies.remove(&oldest);
        }
        if let Some(kind) = self.named.get_mut(&link_position) {
            *kind = Some(type_of(body));
        }
        if let Some(action) = self.pending_actions.remove(&link_position) {
            self.apply_action(id, action);
        }
    }

    /// Notes that a command names this message.
    pub(super) fn name(&mut self, link_position: LinkPosition) {
        let kind = self.bodies.get(&link_position).map(type_of);
        self.named.entry(link_position).or_insert(kind);
    }

    /// Returns the messages that commands have named, each with its type if it was sent.
    pub(super) fn named(&self) -> &BTreeMap<LinkPosition, Option<String>> {
        &self.named
    }

    /// Returns the link position of a message, or `None` if the message is not in flight.
    pub(super) fn link_position_of(&self, id: u64) -> Option<LinkPosition> {
        let messages = self.in_flight.list();
        let is_in_flight = messages.iter().any(|(_, message)| message.id == id);
        if !is_in_flight {
            return None;
        }
        self.link_positions.get(&id).copied()
    }

    /// Returns the link position of the oldest message in flight.
    pub(super) fn oldest_in_flight(&self) -> Option<LinkPosition> {
        let messages = self.in_flight.list();
        let (_, oldest) = messages.first()?;
        self.link_positions.get(&oldest.id).copied()
    }

    /// Applies an action to the message at a link position. If that message has not been sent yet, the action is
    /// applied when it is sent. Returns `false` if the message was sent but is no longer in flight.
    pub(super) fn apply_action_at(
        &mut self,
        link_position: LinkPosition,
        action: MessageAction,
    ) -> bool {
        self.name(link_position);
        let (src, dest, nth) = link_position;
        let sent_count = self.sent_counts.get(&(src, dest));
        let is_sent = sent_count.is_some_and(|count| *count >= nth);
        if !is_sent {
            self.pending_actions.insert(link_position, action);
            return true;
        }
        let entry = self
            .link_positions
            .iter()
            .find(|(_, position)| **position == link_position);
        let id = entry.map(|(id, _)| *id);
        id.is_some_and(|id| self.apply_action(id, action))
    }

    /// Applies an action to the message with this ID. Returns whether the message was in flight.
    fn apply_action(&mut self, id: u64, action: MessageAction) -> bool {
        self.held_ids.retain(|&held_id| held_id != id);
        if action == MessageAction::Hold {
            self.held_ids.push(id);
        }
        let mut is_in_flight = false;
        // Apply the action to the message's duplicates too, because users see all copies as one message. The copies
        // share an `id`, but each has its own sequence `number`.
        for (number, message) in self.in_flight.list() {
            if message.id == id {
                is_in_flight |= match action {
                    MessageAction::Hold => self.in_flight.hold(number),
                    MessageAction::Drop => self.in_flight.drop_message(number),
                    MessageAction::Deliver => self.in_flight.deliver(number),
                };
            }
        }
        is_in_flight
    }

    /// Sets whether all new messages are held. Turning this mode off delivers the held messages, except those that a
    /// `Hold` command holds individually.
    pub(super) fn set_hold_all(&mut self, should_hold: bool) {
        self.in_flight.hold_new(should_hold);
        let was_holding = std::mem::replace(&mut self.holds_all, should_hold);
        if should_hold || !was_holding {
            return;
        }
        for (number, message) in self.in_flight.list() {
            if !self.held_ids.contains(&message.id) {
                self.in_flight.deliver(number);
            }
        }
    }

    /// Delivers all held messages. Called at the end of the run's main phase, before recovery and the final operations.
    /// Returns whether any message was held.
    pub(super) fn release_all(&mut self) -> bool {
        let has_held_messages = !self.held_ids.is_empty();
        self.pending_actions.clear();
        for id in std::mem::take(&mut self.held_ids) {
            self.apply_action(id, MessageAction::Deliver);
        }
        self.set_hold_all(false);
        has_held_messages
    }
}

fn type_of(body: &Body) -> String {
    let body: Json = body.parse().unwrap_or_default();
    body["type"].as_str().unwrap_or_default().to_owned()
}
