//! Follows what a node did for one request: the messages that it sent, the answers that it waited
//! for, and its log lines.
//!
//! A message is work for a request if the node's latest input belonged to the request. While no other
//! request is open, so is one that has the request's key or goes to a service. That only decides what
//! is shown, and no sentence rests on it.

use std::collections::BTreeSet;
use std::time::Duration;

use super::activity::{Activity, Item, Moment, Step};
use crate::analysis::explanation::records::{Row, to_history_time};
use crate::cluster::trace::EndpointRole;
use crate::edn::Value;

/// A request without a reply counts as open for this long, which is the usual timeout of a client.
const TIMEOUT: Duration = Duration::from_secs(5);

/// A node on a busy machine may take this long to react to an input. Whatever it does later is set
/// off by a timer.
const REACTION_US: i64 = 50_000;

/// A request is followed through this many further nodes, as from a follower to its leader and on
/// to a replica.
const HOPS_MAX: usize = 2;

impl Activity<'_> {
    /// Returns the work for a request, including that of the peers for which its node waited.
    pub(super) fn work_for(&self, request: Row) -> BTreeSet<Item> {
        self.follow(request, &self.keys_of(request), HOPS_MAX)
    }

    /// Returns the moment of a request's reply, or else of its timeout.
    pub(super) fn closing(&self, request: Row) -> Moment {
        let message = self.message(request);
        match self.records.answer(message) {
            Some(reply) => Moment::of_sending(reply),
            None => Moment::after(to_history_time(message.sent_us) + TIMEOUT),
        }
    }

    /// Returns the clients' requests that were open when a node sent `message`.
    pub(super) fn open_requests(&self, message: Row) -> Vec<Row> {
        let sending = Moment::of_sending(self.message(message));
        self.records
            .open_requests(message)
            .filter(|&row| self.is_from_client(row) && sending < self.closing(row))
            .collect()
    }

    /// Returns the work for a request, and recursively that for the calls which its node awaited.
    fn follow(&self, request: Row, keys: &[Value], hops_left: usize) -> BTreeSet<Item> {
        let mut work = Handler::new(self, request, keys).map_or_else(BTreeSet::new, Handler::run);
        if hops_left == 0 {
            return work;
        }
        let closing = self.closing(request);
        let is_awaited = |call: Row| {
            self.message(call).msg_id.is_some()
                && self.start(Item::Message(call)) < closing
                && (self.closing(call) <= closing || self.reply(request).is_none())
        };
        for item in work.clone() {
            if let Item::Message(call) = item
                && self.message(call).src == self.message(request).dest
                && is_awaited(call)
            {
                work.extend(self.follow(call, keys, hops_left - 1));
            }
        }
        work
    }
}

/// What set off a step of a node.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Trigger {
    /// The request, or an answer to the work for it.
    OwnInput,
    OtherInput,
    Timer,
}

/// The steps of one node from the arrival of a request on.
struct Handler<'a> {
    activity: &'a Activity<'a>,
    request: Row,
    keys: &'a [Value],
    arrival: Moment,
    closing: Moment,
    /// Whether the node's latest input was the request, or an answer to the work for it.
    is_latest_input_own: bool,
    /// The time of that input.
    latest_input_us: i64,
    /// The peers that got a message which expects no reply. The next message from each may
    /// acknowledge it.
    notified_peers: BTreeSet<usize>,
    work: BTreeSet<Item>,
}

impl<'a> Handler<'a> {
    /// Returns `None` unless the request reached a node.
    fn new(activity: &'a Activity<'a>, request: Row, keys: &'a [Value]) -> Option<Handler<'a>> {
        let message = activity.message(request);
        let arrival = Moment::of_arrival(message)?;
        (activity.role(message.dest) == EndpointRole::Node).then(|| Handler {
            activity,
            request,
            keys,
            arrival,
            closing: activity.closing(request),
            is_latest_input_own: true,
            latest_input_us: arrival.at_us,
            notified_peers: BTreeSet::new(),
            work: BTreeSet::new(),
        })
    }

    fn run(mut self) -> BTreeSet<Item> {
        let activity = self.activity;
        let node = activity.message(self.request).dest;
        // The first step is the arrival itself.
        for &(moment, step) in activity.steps_from(node, self.arrival).skip(1) {
            let trigger = self.trigger_at(moment);
            // A node may reply first, and then pass a write on.
            if moment > self.closing && trigger != Trigger::OwnInput {
                break;
            }
            match step {
                Step::Received(row) => self.receive(moment, row),
                Step::Sent(row) if self.is_work(row, trigger) => self.send(row),
                // The handler's own timeout would be set off by a timer.
                Step::Logged(index) if trigger != Trigger::OtherInput => {
                    self.work.insert(Item::Log(index));
                }
                Step::Sent(_) | Step::Logged(_) => {}
            }
        }
        self.work
    }

    fn trigger_at(&self, moment: Moment) -> Trigger {
        if moment.at_us - self.latest_input_us > REACTION_US {
            Trigger::Timer
        } else if self.is_latest_input_own {
            Trigger::OwnInput
        } else {
            Trigger::OtherInput
        }
    }

    fn receive(&mut self, moment: Moment, row: Row) {
        self.latest_input_us = moment.at_us;
        if let Some(call) = self.activity.request_of(row) {
            self.is_latest_input_own = self.work.contains(&Item::Message(call));
            return;
        }
        let sender = self.activity.message(row).src;
        self.is_latest_input_own = moment < self.closing && self.notified_peers.remove(&sender);
        if self.is_latest_input_own {
            self.work.insert(Item::Message(row));
        }
    }

    fn send(&mut self, row: Row) {
        let message = self.activity.message(row);
        if message.msg_id.is_none() || self.activity.request_of(row).is_some() {
            self.notified_peers.insert(message.dest);
        }
        self.work.insert(self.activity.item(row));
    }

    /// Returns whether the node sent the message `row` as part of handling this request.
    fn is_work(&self, row: Row, trigger: Trigger) -> bool {
        let activity = self.activity;
        let message = activity.message(row);
        if let Some(answered) = activity.request_of(row) {
            // A write may travel in the reply to a peer that has been waiting for news.
            return answered != self.request
                && !activity.is_from_client(answered)
                && trigger == Trigger::OwnInput
                && activity.has_any_key(row, self.keys);
        }
        if activity.role(message.dest) == EndpointRole::Client {
            // This is a second reply, or one that names no request.
            return message.dest == activity.message(self.request).src;
        }
        let follows_own_step = match trigger {
            Trigger::OwnInput => true,
            Trigger::OtherInput => false,
            Trigger::Timer => self.is_retry(row),
        };
        let has_no_rival = || {
            activity
                .open_requests(row)
                .iter()
                .all(|&open| open == self.request)
        };
        follows_own_step
            || ((activity.is_to_service(row) || activity.has_any_key(row, self.keys))
                && has_no_rival())
    }

    /// Returns whether a call repeats an earlier call for this request.
    fn is_retry(&self, row: Row) -> bool {
        let is_repeated = |item: &Item| match *item {
            Item::Message(call) => self.activity.is_repetition(row, call),
            _ => false,
        };
        self.activity.message(row).msg_id.is_some() && self.work.iter().any(is_repeated)
    }
}
