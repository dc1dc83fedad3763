//! Restores the network's state from the recorded messages of an earlier run, so that the run can be resumed.
//!
//! The network's *journal* counts sent and received messages. The journal may also write a *message log*, a file that
//! records each message and what happened to it.

use std::time::Duration;

use super::{EndpointId, EventKind, Fate, Message, Net, Role};

impl Net {
    /// Records a message that was sent in the earlier run. If a client operation caused the message, `operation` is the
    /// history index of that operation.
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

    /// Records the fate of message `id` in the earlier run. A message's *fate* is its outcome, such as received or
    /// lost.
    ///
    /// The fate is always written to the message log, if there is one. If the fate is `Received` and the caller
    /// provides `message`, the journal also counts the message as received.
    pub(crate) fn restore_fate(
        &mut self,
        at: Duration,
        id: u64,
        fate: Fate,
        message: Option<&Message>,
    ) {
        match message {
            Some(message) if fate == Fate::Received => {
                let traffic_kind = self.traffic_kind(message);
                self.journal
                    .record(EventKind::Receive, at, message, traffic_kind);
            }
            _ => self.journal.log_fate(at, id, fate),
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
                // Despite its name, `of_node` converts any endpoint index, including a client's.
                self.unregister(EndpointId::of_node(id));
            }
        }
    }
}
