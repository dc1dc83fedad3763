//! Single messages, which commands hold, drop and deliver.

use std::collections::BTreeMap;

use crate::net::{EndpointId, InFlight};

/// The number of messages whose places are kept: more than are ever on their way.
const RECENT_MAX: usize = 1 << 16;

/// What is done to a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Treatment {
    Hold,
    Drop,
    Deliver,
}

/// A message by its place among those from one endpoint to another, counted from 1.
pub(super) type Place = (EndpointId, EndpointId, u64);

/// The messages between servers, as commands name them.
#[derive(Default)]
pub(super) struct Handling {
    in_flight: InFlight,
    /// The number of messages from one endpoint to another.
    counts: BTreeMap<(EndpointId, EndpointId), u64>,
    /// The places of the last messages, by the network's numbers.
    places: BTreeMap<u64, Place>,
    /// What to do to messages that are yet to be sent.
    awaited: BTreeMap<Place, Treatment>,
    /// The network's numbers of the messages that are held by hand.
    held: Vec<u64>,
    /// Whether every message waits to be delivered by hand.
    holds_all: bool,
}

impl Handling {
    pub(super) fn new(in_flight: InFlight) -> Handling {
        Handling {
            in_flight,
            ..Handling::default()
        }
    }

    /// Counts a message, and does to it what was wanted before it was sent.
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

    /// Returns the place of a message that is on its way.
    pub(super) fn place_of(&self, id: u64) -> Option<Place> {
        let messages = self.in_flight.list();
        let is_there = messages.iter().any(|(_, message)| message.id == id);
        self.places.get(&id).copied().filter(|_| is_there)
    }

    /// Returns the place of the message that was sent first of those on their way.
    pub(super) fn first(&self) -> Option<Place> {
        let messages = self.in_flight.list();
        self.places.get(&messages.first()?.1.id).copied()
    }

    /// Does something to a message, now or when it is sent. Returns false if it is no longer on its way.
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
        // A copy that a fault made is the same message to a person.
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

    /// Holds all messages back that are sent from now on, or delivers those that were held back so.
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

    /// Delivers everything that is held back, for the end of the main phase.
    pub(super) fn release_all(&mut self) {
        self.awaited.clear();
        for id in std::mem::take(&mut self.held) {
            self.treat(id, Treatment::Deliver);
        }
        self.hold_all(false);
    }
}
