//! Tracks the requests that this node has received from clients but not yet answered, for one shard. A `send` is one
//! request, which a large message precedes with one per part. A `commit_offsets` is one request per key.
//!
//! A request is *held* while a member that it needs is suspected. The request then gets a sequence number and is *in
//! flight*, which means that the leader may have stored it. A held request can be withdrawn, in which case it
//! definitely has no effect. A request in flight cannot be withdrawn, and is retried until it is committed.

use std::collections::VecDeque;
use std::rc::Rc;

use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::hardened::bursts::congestion::Congestion;
use crate::hardened::bursts::window::Window;
use crate::hardened::failover::leadership::Incarnation;
use crate::hardened::network::wire::{AppendEntries, ForwardedRequests};
use crate::hardened::shard::journal::Payload;

/// A request to append one entry to the journal. For a message, the result is its offset in the key's log.
#[derive(Debug)]
pub(crate) struct Request {
    /// The ID that `Requests::withdraw` uses to find this request.
    ticket: u64,
    /// The key that identifies the log.
    pub key: Rc<str>,
    pub payload: Payload,
    /// The channel for the result. A part of a message has none.
    reply: Option<oneshot::Sender<u64>>,
}

/// The unanswered requests for one shard, in order of arrival.
#[derive(Debug, Default)]
pub(crate) struct Requests {
    last_ticket: u64,
    held: VecDeque<Request>,
    /// The requests in flight. Their sequence numbers are consecutive, and follow those of the answered requests.
    in_flight: VecDeque<Request>,
    answered_count: usize,
    /// The stream of requests to the current leader, which acknowledges a request by sending its entry or its number.
    pub window: Window,
}

impl Requests {
    /// Adds a held request. Returns a ticket for withdrawing the request, and a receiver for its result.
    pub(crate) fn hold(&mut self, key: Rc<str>, payload: Payload) -> (u64, oneshot::Receiver<u64>) {
        let (reply, offset_receiver) = oneshot::channel();
        self.last_ticket += 1;
        let ticket = self.last_ticket;
        let (parts, payload) = payload.split();
        self.held.extend(parts.into_iter().map(|part| Request {
            ticket,
            key: Rc::default(),
            payload: part,
            reply: None,
        }));
        self.held.push_back(Request {
            ticket,
            key,
            payload,
            reply: Some(reply),
        });
        (ticket, offset_receiver)
    }

    /// Removes a request and its parts if it is still held, and returns whether it was removed.
    pub(crate) fn withdraw(&mut self, ticket: u64) -> bool {
        let start = self.held.partition_point(|request| request.ticket < ticket);
        let end = self
            .held
            .partition_point(|request| request.ticket <= ticket);
        self.held.drain(start..end);
        start < end
    }

    /// Returns whether all requests are answered.
    pub(crate) fn is_empty(&self) -> bool {
        self.held.is_empty() && self.in_flight.is_empty()
    }

    /// Returns whether any request of this incarnation has been committed.
    pub(crate) fn has_answered_any(&self) -> bool {
        self.answered_count > 0
    }

    /// Returns whether any requests are held.
    pub(crate) fn has_held_requests(&self) -> bool {
        !self.held.is_empty()
    }

    /// Assigns sequence numbers to all held requests, which puts them in flight. Returns how many requests were in
    /// flight before.
    pub(crate) fn release(&mut self) -> usize {
        let earlier_count = self.in_flight.len();
        self.in_flight.append(&mut self.held);
        earlier_count
    }

    /// Returns the requests in flight after the first `skipped`, each with its sequence number.
    pub(crate) fn in_flight(&self, skipped: usize) -> impl Iterator<Item = (u64, &Request)> {
        (self.first_sequence_number() + skipped as u64..).zip(self.in_flight.range(skipped..))
    }

    /// Returns the next requests for the current leader, and marks them as sent. Returns `None` if there are none, or
    /// if the window or the link is full.
    pub(crate) fn take_unsent(
        &mut self,
        congestion: &mut Congestion,
        now: Instant,
    ) -> Option<ForwardedRequests> {
        let answered_count = self.answered_count;
        let request_at = |position: usize| &self.in_flight[position - answered_count];
        let size_at = |position| {
            let request = request_at(position);
            request.payload.size_with(&request.key)
        };
        let positions = self.window.fill(
            answered_count + self.in_flight.len(),
            size_at,
            congestion,
            now,
        );
        (!positions.is_empty()).then(|| ForwardedRequests {
            first: positions.start as u64 + 1,
            requests: positions
                .map(request_at)
                .map(|request| (request.key.clone(), request.payload.clone()))
                .collect(),
        })
    }

    /// Notes which requests of the incarnation `me` the leader has appended, so that they are not forwarded again.
    pub(crate) fn note_appended(&mut self, append: &AppendEntries, me: Incarnation) {
        let own_entries = append.entries.iter().filter(|entry| entry.origin == me);
        for number in own_entries
            .map(|entry| entry.number)
            .chain(append.latest_request)
        {
            self.window.acknowledge(number as usize);
        }
    }

    /// Marks all requests in flight as unsent, including the acknowledged ones. Call this when the leader changes.
    pub(crate) fn rewind(&mut self) {
        self.window = Window::default();
        self.window.acknowledge(self.answered_count);
    }

    /// Answers the request with the given sequence number. Its entry is committed, with `offset` as the result.
    ///
    /// # Panics
    ///
    /// Panics if the request is not the oldest one in flight. The leader commits this node's requests in order and
    /// without duplicates. Answering any other request would give a client the offset of the wrong message.
    pub(crate) fn resolve(&mut self, sequence_number: u64, offset: u64) {
        assert_eq!(
            sequence_number,
            self.first_sequence_number(),
            "a node's requests are committed in order and without duplicates"
        );
        let request = self
            .in_flight
            .pop_front()
            .expect("only requests in flight are committed");
        self.answered_count += 1;
        self.window.acknowledge(self.answered_count);
        if let Some(reply) = request.reply {
            // The client may have given up, in which case the channel is closed.
            let _ = reply.send(offset);
        }
    }

    fn first_sequence_number(&self) -> u64 {
        self.answered_count as u64 + 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn in_flight_numbers(requests: &Requests) -> Vec<u64> {
        requests.in_flight(0).map(|(number, _)| number).collect()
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
    fn large_message_is_withdrawn_with_all_its_parts() {
        let mut requests = Requests::default();
        requests.hold("a".into(), Payload::Msg(1.into()));
        let (ticket, _) = requests.hold("a".into(), Payload::Msg("x".repeat(100_000).into()));
        requests.hold("a".into(), Payload::Msg(2.into()));
        assert!(requests.withdraw(ticket));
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
            let now = Instant::now();
            let forwarded_requests = requests.take_unsent(&mut Congestion::new(now), now)?;
            Some((forwarded_requests.first, forwarded_requests.requests.len()))
        };
        assert_eq!(take_unsent_range(&mut requests), Some((1, 2)));
        assert_eq!(take_unsent_range(&mut requests), None);
        requests.resolve(1, 0);
        assert_eq!(offset_receiver.try_recv(), Ok(0));
        requests.window.acknowledge(2);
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
