//! Tracks the requests that this node has received from clients but not yet answered, for one shard. A `send` is one
//! request, and a `commit_offsets` is one request per key.
//!
//! A request is *held* while a member that it needs is suspected. The request then gets a sequence number and is *in
//! flight*, which means that the leader may have stored it. A held request can be withdrawn, in which case it
//! definitely has no effect. A request in flight cannot be withdrawn, and is retried until it is committed.

use std::collections::VecDeque;
use std::rc::Rc;

use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::hardened::journal::Payload;
use crate::hardened::retry::RetryTimer;
use crate::hardened::wire::ForwardedRequests;

/// A request to append one entry to the journal. For a message, the result is its offset in the key's log.
#[derive(Debug)]
pub struct Request {
    /// The ID that `Requests::withdraw` uses to find this request.
    ticket: u64,
    /// The key that identifies the log.
    pub key: Rc<str>,
    pub payload: Payload,
    reply: oneshot::Sender<u64>,
}

/// The unanswered requests for one shard, in order of arrival.
#[derive(Debug, Default)]
pub struct Requests {
    last_ticket: u64,
    held: VecDeque<Request>,
    /// The requests in flight. Their sequence numbers are consecutive and end at `last_sequence_number`.
    in_flight: VecDeque<Request>,
    last_sequence_number: u64,
    /// How many of the requests in flight have been sent to the current leader.
    sent_count: usize,
    /// The retransmission timer for requests that the leader has not answered.
    pub retry: RetryTimer,
}

impl Requests {
    /// Adds a held request. Returns a ticket for withdrawing the request, and a receiver for its result.
    pub fn hold(&mut self, key: Rc<str>, payload: Payload) -> (u64, oneshot::Receiver<u64>) {
        let (reply, offset_receiver) = oneshot::channel();
        self.last_ticket += 1;
        let ticket = self.last_ticket;
        self.held.push_back(Request {
            ticket,
            key,
            payload,
            reply,
        });
        (ticket, offset_receiver)
    }

    /// Removes a request if it is still held, and returns whether it was removed.
    pub fn withdraw(&mut self, ticket: u64) -> bool {
        self.held
            .iter()
            .position(|request| request.ticket == ticket)
            .and_then(|index| self.held.remove(index))
            .is_some()
    }

    /// Returns whether all requests are answered.
    pub fn is_empty(&self) -> bool {
        self.held.is_empty() && self.in_flight.is_empty()
    }

    /// Returns whether any requests are held.
    pub fn has_held_requests(&self) -> bool {
        !self.held.is_empty()
    }

    /// Assigns sequence numbers to all held requests, which puts them in flight.
    pub fn release(&mut self) {
        self.last_sequence_number += self.held.len() as u64;
        self.in_flight.append(&mut self.held);
    }

    /// Returns the requests in flight, each with its sequence number.
    pub fn in_flight(&self) -> impl Iterator<Item = (u64, &Request)> {
        (self.first_sequence_number()..).zip(&self.in_flight)
    }

    /// Returns the requests that have not yet been sent to the current leader, and marks them as sent. Returns `None`
    /// if there are none.
    pub fn take_unsent(&mut self) -> Option<ForwardedRequests> {
        let unsent = self.in_flight.range(self.sent_count..);
        let forwarded_requests = ForwardedRequests {
            first: self.first_sequence_number() + self.sent_count as u64,
            requests: unsent
                .map(|request| (request.key.clone(), request.payload.clone()))
                .collect(),
        };
        self.sent_count = self.in_flight.len();
        (!forwarded_requests.requests.is_empty()).then_some(forwarded_requests)
    }

    /// Marks all requests in flight as unsent, so that they are sent again. Call this when the leader changes.
    pub fn rewind(&mut self) {
        self.sent_count = 0;
        self.retry = RetryTimer::default();
    }

    /// If the retransmission timer has fired, marks all requests in flight as unsent and returns `true`.
    pub fn rewind_if_overdue(&mut self, now: Instant) -> bool {
        let is_overdue = self.retry.take_fired(now);
        if is_overdue {
            self.sent_count = 0;
        }
        is_overdue
    }

    /// Returns whether the leader has yet to answer a request that was sent to it.
    pub fn awaits_leader_reply(&self) -> bool {
        self.sent_count > 0
    }

    /// Answers the request with the given sequence number. Its entry is committed, with `offset` as the result.
    ///
    /// # Panics
    ///
    /// Panics if the request is not the oldest one in flight. The leader commits this node's requests in order and
    /// without duplicates. Answering any other request would give a client the offset of the wrong message.
    pub fn resolve(&mut self, sequence_number: u64, offset: u64) {
        assert_eq!(
            sequence_number,
            self.first_sequence_number(),
            "a node's requests are committed in order and without duplicates"
        );
        let request = self
            .in_flight
            .pop_front()
            .expect("only requests in flight are committed");
        self.sent_count = self.sent_count.saturating_sub(1);
        // The client may have given up, in which case the channel is closed.
        let _ = request.reply.send(offset);
    }

    fn first_sequence_number(&self) -> u64 {
        self.last_sequence_number + 1 - self.in_flight.len() as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn in_flight_numbers(requests: &Requests) -> Vec<u64> {
        requests.in_flight().map(|(number, _)| number).collect()
    }

    #[test]
    fn only_held_requests_can_be_withdrawn() {
        let mut requests = Requests::default();
        let (first, _) = requests.hold("a".into(), Payload::Msg(1.into()));
        requests.release();
        let (second, _) = requests.hold("a".into(), Payload::Msg(2.into()));
        assert!(!requests.withdraw(first));
        assert!(requests.withdraw(second));
        assert!(!requests.withdraw(second));
        assert_eq!(in_flight_numbers(&requests), [1]);
    }

    #[test]
    fn withdrawal_leaves_no_gap_in_sequence_numbers() {
        let mut requests = Requests::default();
        for msg in 0..4 {
            let (ticket, _) = requests.hold("a".into(), Payload::Msg(msg.into()));
            if msg % 2 == 0 {
                requests.withdraw(ticket);
            }
        }
        requests.release();
        assert_eq!(in_flight_numbers(&requests), [1, 2]);
    }

    #[test]
    fn request_is_sent_once_to_each_leader() {
        let mut requests = Requests::default();
        let (_, mut offset_receiver) = requests.hold("a".into(), Payload::Msg(1.into()));
        requests.hold("a".into(), Payload::Msg(2.into()));
        requests.release();
        let take_unsent_range = |requests: &mut Requests| {
            let forwarded_requests = requests.take_unsent()?;
            Some((forwarded_requests.first, forwarded_requests.requests.len()))
        };
        assert_eq!(take_unsent_range(&mut requests), Some((1, 2)));
        assert_eq!(take_unsent_range(&mut requests), None);
        requests.resolve(1, 0);
        assert_eq!(offset_receiver.try_recv(), Ok(0));
        requests.rewind();
        assert_eq!(take_unsent_range(&mut requests), Some((2, 1)));
    }

    #[test]
    #[should_panic(expected = "committed in order")]
    fn out_of_order_commit_panics() {
        let mut requests = Requests::default();
        requests.hold("a".into(), Payload::Msg(1.into()));
        requests.hold("a".into(), Payload::Msg(2.into()));
        requests.release();
        requests.resolve(2, 0);
    }
}
