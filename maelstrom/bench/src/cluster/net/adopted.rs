//! Restores the network's state when an earlier run is resumed.

use std::time::Duration;

use super::{EndpointId, EventKind, Fate, Message, Net, Role};

impl Net {
    /// Records a message that was sent in the earlier run. `operation` is the history index of the client operation
    /// that sent the message, if any.
    pub(crate) fn restore_send(
        &mut self,
        at: Duration,
        message: &Message,
        operation: Option<usize>,
    ) {
        self.next_id = self.next_id.max(message.id + 1);
        let traffic_kind = self.traffic_kind(message);
        self.journal
            .record(EventKind::Send, at, message, traffic_kind);
        if let Some(log) = &mut self.journal.log {
            log.write_send(at, message, operation);
        }
    }

    /// Records the fate (such as received or lost) of the message with this `id` from the earlier run. A receipt is
    /// counted in the journal only if `message` is given. In all other cases, the fate is only written to the message
    /// log.
    pub(crate) fn restore_fate(
        &mut self,
        at: Duration,
        id: u64,
        fate: Fate,
        message: Option<&Message>,
    ) {
        match message.filter(|_| fate == Fate::Received) {
            Some(message) => {
                let traffic_kind = self.traffic_kind(message);
                self.journal
                    .record(EventKind::Receive, at, message, traffic_kind);
            }
            None => self.journal.log_fate(at, id, fate),
        }
    }

    /// Schedules the delivery of a message that was in flight when the earlier run ended.
    pub(crate) fn restore_in_flight(&mut self, now: Duration, message: Message) {
        let latency = self.latency.draw(&mut self.latency_rng);
        self.enqueue(now, now + latency, message);
    }

    /// Unregisters the clients of the earlier run.
    pub(crate) fn unregister_clients(&mut self) {
        for id in 0..self.endpoints.len() {
            if self.endpoints[id].role == Role::Client {
                self.unregister(EndpointId::of_node(id));
            }
        }
    }
}
