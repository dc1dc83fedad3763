//! Detects *endless retries*: a node keeps resending a message until the run ends, although the network delivers the
//! message.
//!
//! A *link* is the connection from one sender to one receiver. Heartbeats and periodic gossip also send the same
//! message over a link many times. A repeated message therefore counts as a retry only in two cases. In the first case,
//! the message expects a reply that never comes. In the second case, the sender keeps resending many different messages
//! over one link. Gossip does not fit the second case, because each new gossip message replaces the previous one.
//!
//! Clients may also send many identical requests. A node that forwards each of them is not retrying.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::BuildHasher;
use std::time::Duration;

use foldhash::fast::FixedState;
use serde_json::Value as Json;

use super::{IdField, Link, MSG_ID, has_field};
use crate::cluster::net::Body;
use crate::cluster::trace::scalars;
use crate::run::warning::{Warning, WarningKind, format_seconds, short_excerpt};
use crate::run::workload::CompletedRun;

/// A message must be delivered at least this many times to count as an endless retry. Two or three deliveries are
/// normal if the network duplicates messages or a reply is slow.
const MIN_DELIVERIES: u32 = 5;

/// A message counts as an endless retry only if its first and last deliveries are at least this far apart. This
/// excludes short bursts of identical messages, for example when several clients add the same number to a counter.
const MIN_RETRY_DURATION: Duration = Duration::from_secs(3);

/// If a message is not delivered again within this time, its sender is assumed to have stopped retrying.
const MAX_RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// If a sender keeps resending at least this many distinct messages over one link, they all count as retries. The
/// threshold is high enough to tolerate a node that sends a separate heartbeat for each of a few shards.
const MIN_RETRY_BACKLOG: usize = 16;

/// Old entries are removed from `RetryCheck::by_message` only when the map has more than this many entries.
const PRUNE_THRESHOLD: usize = 1024;

/// A placeholder link. All client requests are recorded under this link, whatever their sender and receiver.
const FROM_CLIENTS: Link = [usize::MAX; 2];

/// Identifies a message by its link and the hash of its body. The hash omits the `msg_id`, which may change with each
/// retry.
type MessageKey = (Link, u64);

/// The deliveries of one message.
struct Deliveries {
    count: u32,
    first_at: Duration,
    last_at: Duration,
    /// The message body. It is stored only from the second delivery on, because most messages are never repeated.
    body: Option<Body>,
    /// Whether the message has a `msg_id`, which suggests that the sender expects a reply.
    has_id: bool,
    is_answered: bool,
}

#[derive(Default)]
pub(super) struct RetryCheck {
    by_message: foldhash::HashMap<MessageKey, Deliveries>,
    /// The resent messages that have not been answered yet, keyed by link and `msg_id`.
    awaiting_reply: foldhash::HashMap<(Link, u64), MessageKey>,
    size_after_pruning: usize,
    /// The nodes that put a `msg_id` even in their replies to clients. Such a node probably numbers all its messages,
    /// so a `msg_id` does not show that it expects a reply.
    nodes_with_ids_in_replies: BTreeSet<usize>,
}

impl RetryCheck {
    /// Records a client request, so that forwarded copies of the request are not mistaken for retries.
    pub(super) fn record_request(&mut self, at: Duration, id: Option<&IdField<'_>>, body: &Body) {
        self.record_delivery(at, FROM_CLIENTS, id, body);
    }

    /// Records a delivery, and returns the number of times that the message has been delivered so far.
    pub(super) fn record_delivery(
        &mut self,
        at: Duration,
        link: Link,
        id: Option<&IdField<'_>>,
        body: &Body,
    ) -> u32 {
        // If the body has a `msg_id`, hash only the text before and after that field.
        let hashed_text = id.map_or([&**body, ""], |id| id.surrounding_text);
        let key = (link, FixedState::default().hash_one(hashed_text));
        let new_entry = || Deliveries {
            count: 0,
            first_at: at,
            last_at: at,
            body: None,
            has_id: id.is_some(),
            is_answered: false,
        };
        let deliveries = self.by_message.entry(key).or_insert_with(new_entry);
        if at.saturating_sub(deliveries.last_at) > MAX_RETRY_INTERVAL {
            *deliveries = new_entry();
        }
        deliveries.count += 1;
        deliveries.last_at = at;
        let count = deliveries.count;
        if count > 1 {
            deliveries.body.get_or_insert_with(|| body.clone());
            if let Some(id) = id
                && !deliveries.is_answered
                && link != FROM_CLIENTS
            {
                self.awaiting_reply.insert((link, id.value), key);
            }
        }
        if self.by_message.len() > PRUNE_THRESHOLD.max(2 * self.size_after_pruning) {
            self.prune(at);
        }
        count
    }

    /// Forgets the messages whose senders had stopped retrying by the time `now`.
    fn prune(&mut self, now: Duration) {
        self.by_message
            .retain(|_, deliveries| now.saturating_sub(deliveries.last_at) <= MAX_RETRY_INTERVAL);
        self.awaiting_reply
            .retain(|_, key| self.by_message.contains_key(key));
        self.size_after_pruning = self.by_message.len();
    }

    /// Records that a request was answered. `link` and `id` are the link and the `msg_id` of the request.
    pub(super) fn record_reply(&mut self, link: Link, id: u64) {
        if let Some(key) = self.awaiting_reply.remove(&(link, id))
            && let Some(deliveries) = self.by_message.get_mut(&key)
        {
            deliveries.is_answered = true;
        }
    }

    pub(super) fn record_client_reply(&mut self, node: usize, body: &Body) {
        if has_field(body, &MSG_ID) {
            self.nodes_with_ids_in_replies.insert(node);
        }
    }

    /// Returns one warning for each link with endless retries.
    pub(super) fn findings(&self, run: &CompletedRun<'_>) -> Vec<Warning> {
        let mut warnings = Vec::new();
        for ([from, to], mut retries) in self.repeated_messages(run) {
            // Unless there are many, repeated messages count only if they wait for a reply.
            if retries.len() < MIN_RETRY_BACKLOG {
                let expects_replies = !self.nodes_with_ids_in_replies.contains(&from);
                retries.retain(|message| expects_replies && message.has_id && !message.is_answered);
            }
            let nodes = &run.settings.nodes;
            if let Some(warning) = describe_retries(&nodes[from], &nodes[to], &retries) {
                warnings.push(warning);
            }
        }
        warnings
    }

    /// Returns the messages that nodes were still repeating at the end of the run, by link. Omits
    /// forwarded client requests, and messages to a paused node, which cannot reply.
    fn repeated_messages(&self, run: &CompletedRun<'_>) -> BTreeMap<Link, Vec<&Deliveries>> {
        let requests = self.repeated_client_requests();
        let mut by_link: BTreeMap<Link, Vec<&Deliveries>> = BTreeMap::new();
        for (&(link, _), deliveries) in &self.by_message {
            let [_, receiver] = link;
            if link != FROM_CLIENTS
                && deliveries.is_still_repeating_at(run.ended_at)
                && !is_paused_since(run, receiver, deliveries.last_at)
                && !deliveries.is_forwarded_request(&requests)
            {
                by_link.entry(link).or_default().push(deliveries);
            }
        }
        by_link
    }

    /// Returns the body of each request that clients sent more than once, with its count.
    fn repeated_client_requests(&self) -> Vec<(Json, u32)> {
        self.by_message
            .iter()
            .filter(|((link, _), _)| *link == FROM_CLIENTS)
            .filter_map(|(_, request)| Some((request.body_json()?, request.count)))
            .collect()
    }
}

/// Returns whether `node` was paused at any time from `since` on.
fn is_paused_since(run: &CompletedRun<'_>, node: usize, since: Duration) -> bool {
    run.faults.iter().any(|fault| {
        fault.name == "pause" && fault.affects(&run.settings.nodes[node]) && fault.to >= since
    })
}

/// Returns a warning that counts `retries` and quotes the oldest, or `None` if there are none.
fn describe_retries(sender: &str, receiver: &str, retries: &[&Deliveries]) -> Option<Warning> {
    let oldest = retries
        .iter()
        .min_by_key(|message| (message.first_at, &message.body))?;
    let outcome = if !oldest.has_id {
        String::new()
    } else if oldest.is_answered {
        format!(", although {receiver} replied")
    } else {
        ", without a reply".to_owned()
    };
    Some(Warning {
        kind: WarningKind::EndlessRetry,
        node: Some(sender.to_owned()),
        count: retries.len() as u64,
        first: format!(
            "{sender} delivered {} to {receiver} {} times from {} to {}{outcome}",
            short_excerpt(oldest.body.as_deref()?),
            oldest.count,
            format_seconds(oldest.first_at),
            format_seconds(oldest.last_at)
        ),
        subject: Box::default(),
    })
}

impl Deliveries {
    fn body_json(&self) -> Option<Json> {
        serde_json::from_str(self.body.as_deref()?).ok()
    }

    /// Returns whether this message is probably a forwarded client request. A client request *matches* the message if
    /// the message contains all of the request's data. The message counts as forwarded if the number of matching
    /// requests is at least half the number of deliveries.
    ///
    /// `requests` pairs the body of each client request with the number of times that clients sent it.
    fn is_forwarded_request(&self, requests: &[(Json, u32)]) -> bool {
        let message = self.body_json().unwrap_or_default();
        let content = scalars_except(&message, &["msg_id"]);
        let matches_message = |request: &Json| {
            let mut data = scalars_except(request, &["type", "msg_id"]);
            // Some requests have no data, for example a request to read a set. Match such a request by its type.
            if data.is_empty() {
                data.push(&request["type"]);
            }
            data.iter().all(|value| content.contains(value))
        };
        let matching_requests = requests
            .iter()
            .filter(|(request, _)| matches_message(request));
        2 * matching_requests.map(|(_, count)| count).sum::<u32>() >= self.count
    }

    /// Returns whether the message was repeated often, and was still being repeated at `end`. The last delivery must be
    /// within three average retry intervals of `end`.
    fn is_still_repeating_at(&self, end: Duration) -> bool {
        let duration = self.last_at.saturating_sub(self.first_at);
        self.count >= MIN_DELIVERIES
            && duration >= MIN_RETRY_DURATION
            && end.saturating_sub(self.last_at) <= 3 * duration / (self.count - 1)
    }
}

/// Returns all numbers, strings and booleans in a body, except those in the `ignored` fields.
fn scalars_except<'a>(body: &'a Json, ignored: &[&str]) -> Vec<&'a Json> {
    body.as_object()
        .into_iter()
        .flatten()
        .filter(|(name, _)| !ignored.contains(&name.as_str()))
        .flat_map(|(_, value)| scalars(value))
        .collect()
}
