//! Executes the commands that hold, drop and deliver individual messages.

use std::collections::BTreeMap;

use crate::net::{EndpointId, InFlight};

/// The number of recent messages whose link positions are remembered. It exceeds the number of messages ever in flight.
const RECENT_MAX: usize = 1 << 16;

/// What is done to a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Treatment {
    Hold,
    Drop,
    Deliver,
}

/// Identifies a message by its sender, its receiver, and its position on that link, counted from 1.
pub(super) type Place = (EndpointId, EndpointId, u64);

/// Tracks the messages between servers, so that commands can refer to them.
#[derive(Default)]
pub(super) struct Handling {
    in_flight: InFlight,
    /// The number of messages from one endpoint to another.
    counts: BTreeMap<(EndpointId, EndpointId), u64>,
    /// The link positions of recent messages, by message ID.
    places: BTreeMap<u64, Place>,
    /// The treatments for messages that have not been sent yet.
    awaited: BTreeMap<Place, Treatment>,
    /// The IDs of the messages that are held manually.
    held: Vec<u64>,
    /// Whether every message is held until it is delivered manually.
    holds_all: bool,
}

impl Handling {
    pub(super) fn new(in_flight: InFlight) -> Handling {
        Handling {
            in_flight,
            ..Handling::default()
        }
    }

    /// Counts a sent message, and applies any treatment that was requested for it in advance.
    pub(super) fn note_sent(&mut self, src: EndpointId, dest: EndpointId, id: u64) {
        let count = self.counts.entry((src, dest)).or_default();
        *count += 1;
        let place = (src, dest, *count);
        self.places.insert(id, place);
        if self.places.len() > RECENT_MAX {
            self.places.pop_first();
        }
        if let Some(treatment) = self.awaited.remove(&place) {
            self.treat(id, treatment);
        }
    }

    /// Returns the link position of a message that is in flight.
    pub(super) fn place_of(&self, id: u64) -> Option<Place> {
        let messages = self.in_flight.list();
        let is_there = messages.iter().any(|(_, message)| message.id == id);
        self.places.get(&id).copied().filter(|_| is_there)
    }

    /// Returns the link position of the oldest message in flight.
    pub(super) fn first(&self) -> Option<Place> {
        let messages = self.in_flight.list();
        self.places.get(&messages.first()?.1.id).copied()
    }

    /// Applies a treatment to a message, now or when it is sent. Returns false if the message is no longer in flight.
    pub(super) fn treat_at(&mut self, place: Place, treatment: Treatment) -> bool {
        let (src, dest, nth) = place;
        if self.counts.get(&(src, dest)).is_none_or(|sent| *sent < nth) {
            self.awaited.insert(place, treatment);
            return true;
        }
        let sent = self.places.iter().find(|(_, sent)| **sent == place);
        let id = sent.map(|(id, _)| *id);
        id.is_some_and(|id| self.treat(id, treatment))
    }

    fn treat(&mut self, id: u64, treatment: Treatment) -> bool {
        self.held.retain(|&held| held != id);
        if treatment == Treatment::Hold {
            self.held.push(id);
        }
        let mut is_there = false;
        // The treatment also applies to duplicates, which users see as the same message.
        for (number, message) in self.in_flight.list() {
            if message.id == id {
                is_there |= match treatment {
                    Treatment::Hold => self.in_flight.hold(number),
                    Treatment::Drop => self.in_flight.drop_message(number),
                    Treatment::Deliver => self.in_flight.deliver(number),
                };
            }
        }
        is_there
    }

    /// Sets whether all new messages are held. Turning this off delivers the held messages, except those that were held
    /// individually.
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
        self.awaited.clear();
        for id in std::mem::take(&mut self.held) {
            self.treat(id, Treatment::Deliver);
        }
        self.hold_all(false);
    }
}
