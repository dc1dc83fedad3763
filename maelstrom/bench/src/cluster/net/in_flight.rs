//! Messages that are delivered independently of each other, in any order.
//!
//! Maelstrom's network delivers one message at a time to each endpoint, so a message can wait behind a later message,
//! and many delivery orders never occur. Here each message between servers (nodes and services) has its own arrival
//! time. The holder of a run's [`InFlight`] can also list the messages in flight, and deliver, hold or drop each
//! message by its sequence number. Interactively controlled clusters and the exhaustive search of delivery orders rely
//! on this.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use super::backlog::queued_bytes;
use super::message::Message;

/// The messages in flight between servers. Clones share the same messages.
///
/// ```
/// use std::time::Duration;
/// use eddy_bench::net::{InFlight, Latency, Net, Recording, Role};
/// use eddy_bench::seed::Seed;
///
/// let messages = InFlight::default();
/// let latency = Latency::constant(Duration::from_millis(10));
/// let mut net = Net::new(latency, Seed(1), Recording::All).reordering(messages.clone());
/// let [a, b] = ["n0", "n1"].map(|name| net.register(name, Role::Node));
/// net.send_for(None, Duration::ZERO, a, b, "{}".into());
///
/// let (number, message) = messages.list().remove(0);
/// assert_eq!(message.dest, b);
/// assert!(messages.deliver(number), "the message is in flight");
/// assert!(net.next_delivery(Duration::ZERO).is_some());
/// ```
#[derive(Clone, Debug, Default)]
pub struct InFlight(Rc<RefCell<Messages>>);

#[derive(Debug, Default)]
struct Messages {
    by_number: BTreeMap<u64, PendingMessage>,
    /// The due time and sequence number of each message, except for held messages.
    due: BTreeSet<(Duration, u64)>,
    /// The messages that were dropped manually and are not yet in the journal.
    dropped: Vec<Message>,
    holds_new_messages: bool,
    next_number: u64,
}

#[derive(Debug)]
struct PendingMessage {
    message: Message,
    /// The arrival time, or `None` while the message is held.
    due: Option<Duration>,
}

impl InFlight {
    /// Returns the messages in flight with their sequence numbers, in send order. A message's number never changes, and
    /// a duplicate has its own number.
    pub fn list(&self) -> Vec<(u64, Message)> {
        self.list_from(0)
    }

    /// Returns whether no message is in flight.
    pub fn is_empty(&self) -> bool {
        self.0.borrow().by_number.is_empty()
    }

    /// Returns the messages in flight whose number is at least `number`.
    pub(crate) fn list_from(&self, number: u64) -> Vec<(u64, Message)> {
        let messages = self.0.borrow();
        let entries = messages.by_number.range(number..);
        entries
            .map(|(&number, pending)| (number, pending.message.clone()))
            .collect()
    }

    /// Returns the memory usage of the messages, in bytes.
    pub(super) fn bytes(&self) -> usize {
        let messages = self.0.borrow();
        let pending = messages.by_number.values();
        pending.map(|entry| queued_bytes(&entry.message.body)).sum()
    }

    /// Delivers the oldest message immediately. Returns false if no message is in flight.
    pub(crate) fn deliver_first(&self) -> bool {
        let mut messages = self.0.borrow_mut();
        let first = messages.by_number.keys().next().copied();
        first.is_some_and(|first| messages.set_due(first, Some(Duration::ZERO)))
    }

    /// Delivers a copy of a message immediately. Returns false if the message is not in flight.
    pub fn deliver_copy(&self, number: u64) -> bool {
        let mut messages = self.0.borrow_mut();
        let Some(pending) = messages.by_number.get(&number) else {
            return false;
        };
        let message = pending.message.clone();
        messages.insert(Some(Duration::ZERO), message);
        true
    }

    /// Delivers a message immediately. Returns false if it is not in flight.
    pub fn deliver(&self, number: u64) -> bool {
        self.0.borrow_mut().set_due(number, Some(Duration::ZERO))
    }

    /// Holds a message back until [`deliver`](InFlight::deliver) is called. Returns false if it is not in flight.
    pub fn hold(&self, number: u64) -> bool {
        self.0.borrow_mut().set_due(number, None)
    }

    /// Drops a message. Returns false if it is not in flight.
    pub fn drop_message(&self, number: u64) -> bool {
        let mut messages = self.0.borrow_mut();
        let removed = messages.remove(number);
        let was_in_flight = removed.is_some();
        messages.dropped.extend(removed);
        was_in_flight
    }

    /// Sets whether messages that are sent from now on are held back.
    pub fn hold_new(&self, holds_new_messages: bool) {
        self.0.borrow_mut().holds_new_messages = holds_new_messages;
    }

    /// Discards all messages at the start of a run.
    pub(super) fn clear(&self) {
        let holds_new_messages = self.0.borrow().holds_new_messages;
        self.0.replace(Messages {
            holds_new_messages,
            ..Messages::default()
        });
    }

    pub(super) fn insert(&self, due: Duration, message: Message) {
        let mut messages = self.0.borrow_mut();
        let due = (!messages.holds_new_messages).then_some(due);
        messages.insert(due, message);
    }

    /// Returns the arrival time of the next message that is not held. If there is none but a manually dropped message
    /// has yet to be recorded, returns zero, so that the network records the drop immediately.
    pub(super) fn next_due(&self) -> Option<Duration> {
        let messages = self.0.borrow();
        let next = messages.due.first().map(|(due, _)| *due);
        next.or((!messages.dropped.is_empty()).then_some(Duration::ZERO))
    }

    /// Removes the first message that is due by `now`, and returns it with its due time.
    pub(super) fn take_due(&self, now: Duration) -> Option<(Duration, Message)> {
        let mut messages = self.0.borrow_mut();
        let &(due, number) = messages.due.first()?;
        if due > now {
            return None;
        }
        messages.remove(number).map(|message| (due, message))
    }

    /// Removes and returns the messages that were dropped manually.
    pub(super) fn take_dropped(&self) -> Vec<Message> {
        std::mem::take(&mut self.0.borrow_mut().dropped)
    }
}

impl Messages {
    fn insert(&mut self, due: Option<Duration>, message: Message) {
        let number = self.next_number;
        self.next_number += 1;
        self.due.extend(due.map(|due| (due, number)));
        let pending = PendingMessage { message, due };
        self.by_number.insert(number, pending);
    }

    fn set_due(&mut self, number: u64, due: Option<Duration>) -> bool {
        let Some(pending) = self.by_number.get_mut(&number) else {
            return false;
        };
        let previous_due = std::mem::replace(&mut pending.due, due);
        if let Some(previous_due) = previous_due {
            self.due.remove(&(previous_due, number));
        }
        self.due.extend(due.map(|due| (due, number)));
        true
    }

    fn remove(&mut self, number: u64) -> Option<Message> {
        let PendingMessage { message, due } = self.by_number.remove(&number)?;
        if let Some(due) = due {
            self.due.remove(&(due, number));
        }
        Some(message)
    }
}
