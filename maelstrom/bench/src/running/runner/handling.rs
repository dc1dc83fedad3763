//! Executes the commands that hold, drop and deliver individual messages.

use std::collections::BTreeMap;

use crate::net::{EndpointId, InFlight};

/// The number of recent messages whose link positions are kept. It is larger than the number of messages that are in
/// flight at any one time.
const RECENT_MAX: usize = 1 << 16;

/// The action that a command applies to a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Treatment {
    Hold,
    Drop,
    Deliver,
}

/// Identifies a message by its sender, its receiver, and its position on that link, counted from 1.
pub(super) type LinkPosition = (EndpointId, EndpointId, u64);

/// Tracks the messages between servers, so that commands can refer to them.
#[derive(Default)]
pub(super) struct Handling {
    in_flight: InFlight,
    /// The number of messages sent so far, by sender and receiver.
    counts: BTreeMap<(EndpointId, EndpointId), u64>,
    /// The link positions of recent messages, by message ID.
    link_positions: BTreeMap<u64, LinkPosition>,
    /// The actions requested for messages that have not been sent yet.
    pending_treatments: BTreeMap<LinkPosition, Treatment>,
    /// The IDs of the messages that are held by a `Hold` command.
    held: Vec<u64>,
    /// Whether every message is held until a command delivers it.
    holds_all: bool,
}

impl Handling {
    pub(super) fn new(in_flight: InFlight) -> Handling {
        Handling {
            in_flight,
            ..Handling::default()
        }
    }

    /// Assigns a link position to a sent message, and applies any action that was requested for that position.
    pub(super) fn note_sent(&mut self, src: EndpointId, dest: EndpointId, id: u64) {
        let count = self.counts.entry((src, dest)).or_default();
        *count += 1;
        let link_position = (src, dest, *count);
        self.link_positions.insert(id, link_position);
        if self.link_positions.len() > RECENT_MAX {
            self.link_positions.pop_first();
        }
        if let Some(treatment) = self.pending_treatments.remove(&link_position) {
            self.treat(id, treatment);
        }
    }

    /// Returns the link position of a message that is in flight.
    pub(super) fn link_position_of(&self, id: u64) -> Option<LinkPosition> {
        let messages = self.in_flight.list();
        let is_in_flight = messages.iter().any(|(_, message)| message.id == id);
        self.link_positions
            .get(&id)
            .copied()
            .filter(|_| is_in_flight)
    }

    /// Returns the link position of the oldest message in flight.
    pub(super) fn first(&self) -> Option<LinkPosition> {
        let messages = self.in_flight.list();
        self.link_positions.get(&messages.first()?.1.id).copied()
    }

    /// Applies an action to a message, either now or when the message is sent. Returns `false` if the message is no
    /// longer in flight.
    pub(super) fn treat_at(&mut self, link_position: LinkPosition, treatment: Treatment) -> bool {
        let (src, dest, nth) = link_position;
        if self.counts.get(&(src, dest)).is_none_or(|sent| *sent < nth) {
            self.pending_treatments.insert(link_position, treatment);
            return true;
        }
        let sent = self
            .link_positions
            .iter()
            .find(|(_, sent)| **sent == link_position);
        let id = sent.map(|(id, _)| *id);
        id.is_some_and(|id| self.treat(id, treatment))
    }

    fn treat(&mut self, id: u64, treatment: Treatment) -> bool {
        self.held.retain(|&held| held != id);
        if treatment == Treatment::Hold {
            self.held.push(id);
        }
        let mut is_in_flight = false;
        // Apply the action to duplicates too, because users see them as the same message.
        for (number, message) in self.in_flight.list() {
            if message.id == id {
                is_in_flight |= match treatment {
                    Treatment::Hold => self.in_flight.hold(number),
                    Treatment::Drop => self.in_flight.drop_message(number),
                    Treatment::Deliver => self.in_flight.deliver(number),
                };
            }
        }
        is_in_flight
    }

    /// Sets whether all new messages are held. Turning this off delivers the held messages, except messages held by a
    /// `Hold` command.
    pub(super) fn hold_all(&mut self, holds: bool) {
        self.in_flight.hold_new(holds);
        let held = std::mem::replace(&mut self.holds_all, holds);
        if holds || !held {
            return;
        }
        for (number, message) in self.in_flight.list() {
            if !self.held.contains(&message.id) {
                self.in_flight.deliver(number);
            }
        }
    }

    /// Delivers all held messages. Called at the end of the main phase.
    pub(super) fn release_all(&mut self) {
        self.pending_treatments.clear();
        for id in std::mem::take(&mut self.held) {
            self.treat(id, Treatment::Deliver);
        }
        self.hold_all(false);
    }
}
