//! Tracks messages in flight, so that they can be delivered independently of each other and in any order.
//!
//! Maelstrom's network processes one message at a time for each endpoint. A slow message therefore blocks other
//! messages that are already due, and many delivery orders never occur. In this module, each message between *servers*
//! (nodes and services) has its own arrival time.
//!
//! Through an [`InFlight`] handle, a caller can also list the messages in flight. The caller can then deliver, hold
//! back or drop any message, identified by its sequence number. Eddy needs this for interactive control of a cluster,
//! and for the exhaustive search of delivery orders.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use super::message::{Message, size_in_memory};

/// The messages in flight between servers. Clones share the same messages.
///
/// ```
/// use std::time::Duration;
/// use eddy_harness::net::{InFlight, Latency, Net, Recording, Role};
/// use eddy_harness::seed::Seed;
///
/// let messages = InFlight::default();
/// let latency = Latency::constant(Duration::from_millis(10));
/// let mut net = Net::new(latency, Seed(1), Recording::All).reordering(messages.clone());
/// let [a, b] = ["n0", "n1"].map(|name| net.register(name, Role::Node));
/// let operation = None; // No client operation caused this message.
/// net.send_for(operation, Duration::ZERO, a, b, "{}".into());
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
    /// The arrival time and sequence number of each message that is not held back.
    due: BTreeSet<(Duration, u64)>,
    /// The messages that `drop_message` has removed. They stay here until the network records the drop in its journal.
    dropped: Vec<Message>,
    holds_new_messages: bool,
    next_number: u64,
}

#[derive(Debug)]
struct PendingMessage {
    message: Message,
    /// The arrival time, or `None` while the message is held back.
    due: Option<Duration>,
}

impl InFlight {
    /// Returns the messages in flight with their sequence numbers, in the order in which they were sent. A message's
    /// number never changes. If a message is duplicated, the copy gets a new number.
    pub fn list(&self) -> Vec<(u64, Message)> {
        self.list_from(0)
    }

    /// Returns whether no message is in flight.
    pub fn is_empty(&self) -> bool {
        self.0.borrow().by_number.is_empty()
    }

    /// Returns the messages in flight whose sequence number is at least `min_number`.
    pub(crate) fn list_from(&self, min_number: u64) -> Vec<(u64, Message)> {
        let messages = self.0.borrow();
        let entries = messages.by_number.range(min_number..);
        entries
            .map(|(&number, pending)| (number, pending.message.clone()))
            .collect()
    }

    /// Returns the memory usage of the messages, in bytes.
    pub(super) fn bytes(&self) -> usize {
        let messages = self.0.borrow();
        messages
            .by_number
            .values()
            .map(|entry| size_in_memory(&entry.message.body))
            .sum()
    }

    /// Delivers the oldest message immediately. Returns false if no message is in flight.
    pub(crate) fn deliver_first(&self) -> bool {
        let mut messages = self.0.borrow_mut();
        let first = messages.by_number.keys().next().copied();
        first.is_some_and(|first| messages.set_due(first, Some(Duration::ZERO)))
    }

    /// Delivers a copy of a message immediately. Returns false if the message is not in flight.
    pub(crate) fn deliver_copy(&self, number: u64) -> bool {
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

    /// Holds back a message until [`deliver`](InFlight::deliver) is called. Returns false if the message is not in
    /// flight.
    pub fn hold(&self, number: u64) -> bool {
        self.0.borrow_mut().set_due(number, None)
    }

    /// Drops a message. Returns false if it is not in flight.
    pub(crate) fn drop_message(&self, number: u64) -> bool {
        let mut messages = self.0.borrow_mut();
        let Some(message) = messages.remove(number) else {
            return false;
        };
        messages.dropped.push(message);
        true
    }

    /// Sets whether to hold back all messages that are sent from now on.
    pub(crate) fn hold_new(&self, holds_new_messages: bool) {
        self.0.borrow_mut().holds_new_messages = holds_new_messages;
    }

    /// Discards all messages, but keeps the `hold_new` setting. The network calls this at the start of a run.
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

    /// Returns the earliest arrival time, ignoring messages that are held back.
    ///
    /// If no message has an arrival time but some drops are still unrecorded, returns zero, so that the network records
    /// those drops immediately.
    pub(super) fn next_due(&self) -> Option<Duration> {
        let messages = self.0.borrow();
        match messages.due.first() {
            Some(&(due, _)) => Some(due),
            None if messages.dropped.is_empty() => None,
            None => Some(Duration::ZERO),
        }
    }

    /// Removes the earliest message that is due by `now`. Returns its arrival time and the message.
    pub(super) fn take_due(&self, now: Duration) -> Option<(Duration, Message)> {
        let mut messages = self.0.borrow_mut();
        let &(due, number) = messages.due.first()?;
        if due > now {
            return None;
        }
        messages.remove(number).map(|message| (due, message))
    }

    /// Returns the messages that `drop_message` has removed since the last call.
    pub(super) fn take_dropped(&self) -> Vec<Message> {
        std::mem::take(&mut self.0.borrow_mut().dropped)
    }
}

impl Messages {
    fn insert(&mut self, due: Option<Duration>, message: Message) {
        let number = self.next_number;
        self.next_number += 1;
        if let Some(due) = due {
            self.due.insert((due, number));
        }
        let pending = PendingMessage { message, due };
        self.by_number.insert(number, pending);
    }

    /// Sets a message's arrival time, or holds back the message if `due` is `None`. Returns false if the message is not
    /// in flight.
    fn set_due(&mut self, number: u64, due: Option<Duration>) -> bool {
        let Some(pending) = self.by_number.get_mut(&number) else {
            return false;
        };
        let previous_due = std::mem::replace(&mut pending.due, due);
        if let Some(previous_due) = previous_due {
            self.due.remove(&(previous_due, number));
        }
        if let Some(due) = due {
            self.due.insert((due, number));
        }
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
