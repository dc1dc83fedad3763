//! What the network takes over from an earlier run that goes on.

use std::time::Duration;

use super::{EndpointId, EventKind, Fate, Message, Net, Role};

impl Net {
    /// Takes a message that was sent in an earlier run into the record.
    pub(crate) fn adopt_sent(&mut self, at: Duration, message: &Message, operation: Option<usize>) {
        self.next_id = self.next_id.max(message.id + 1);
        let traffic = self.traffic(message);
        self.journal.record(EventKind::Send, at, message, traffic);
        if let Some(log) = &mut self.journal.log {
            log.sent(at, message, operation);
        }
    }

    /// Takes what became of a message of an earlier run into the record.
    pub(crate) fn adopt_ended(
        &mut self,
        at: Duration,
        id: u64,
        fate: Fate,
        message: Option<&Message>,
    ) {
        match message.filter(|_| fate == Fate::Received) {
            Some(message) => {
                let traffic = self.traffic(message);
                self.journal
                    .record(EventKind::Receive, at, message, traffic);
            }
            None => self.journal.log_fate(at, id, fate),
        }
    }

    /// Lets a message that was on its way in an earlier run arrive in this one.
    pub(crate) fn adopt_in_flight(&mut self, now: Duration, message: Message) {
        let latency = self.latency.draw(&mut self.latency_rng);
        self.enqueue(now, now + latency, message);
    }

    /// Removes all clients: those of an earlier run are gone.
    pub(crate) fn forget_clients(&mut self) {
        for id in 0..self.endpoints.len() {
            if self.endpoints[id].role == Role::Client {
                self.unregister(EndpointId::of_node(id));
            }
        }
    }
}
