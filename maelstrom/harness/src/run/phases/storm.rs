//! Ends a run whose nodes exhaust their budget of messages, which is called a *storm*.
//!
//! The budget is a token bucket that all nodes share. Each message that a node writes takes a token, and time and
//! client requests refill the bucket. Only the bucket decides whether there is a storm. Repeated
//! messages are counted just to explain it.
//!
//! Replies take tokens too. Two messages count as the same if they differ only in `msg_id` and `in_reply_to`.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque, vec_deque};
use std::fmt;
use std::time::Duration;

use serde_json::Value as Json;

use crate::cluster::net::{Body, EndpointId, Role, body_text, is_reply};
use crate::run::observer::{Endpoint, Event, Observer};
use crate::run::runner::{Alarm, AlarmSlot};
use crate::run::warning::{WarningKind, format_seconds};
use crate::tools::limits::Limit;
use crate::tools::text::shortened_body;

/// The bucket holds this many messages, plus one second's refill. A larger reserve admits larger bursts, but a storm
/// then takes longer to simulate.
const RESERVE: u64 = 50_000;

/// The refill for each node and second. Two simulated nodes that answer each other without any latency send 5,000
/// messages per second each, which is wasteful but bounded. A higher rate lets such runs take minutes.
const MESSAGES_PER_NODE_SECOND: u64 = 8_000;

/// The refill for each client request, so that the budget grows with the load. Fly.io's limits require fewer than 30.
const MESSAGES_PER_REQUEST: u64 = 100;

/// The explanation examines the latest messages, up to this total size.
const RECENT_BYTES_MAX: usize = 1 << 20;

/// The line about an interrupted run examines this many of the latest messages.
const SAMPLE_MESSAGES: usize = 1_000;

/// A flow is said to repeat if it has at least this many messages in the sample, per second and per client request.
/// Heartbeats and the forwarding of requests stay below one of the three.
const REPEATS_MIN: u64 = 20;
const REPEATS_PER_SECOND_MIN: f64 = 100.0;
const REPEATS_PER_REQUEST_MIN: u64 = 3;

const LISTED_FLOWS_MAX: usize = 5;

const BODY_CHARS_MAX: usize = 140;

/// What a run does about a storm.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StormPolicy {
    /// The run does not look for storms.
    Ignore,
    /// The run continues with a warning, so that it gets Maelstrom's verdict.
    Warn,
    /// The run aborts with the error [`Storm`].
    Abort,
}

/// The error for a run whose nodes exhausted their budget of messages. The first line of its text states the problem,
/// and the other lines show the messages that repeat.
#[derive(Debug)]
pub struct Storm {
    statement: String,
    flows: Vec<String>,
}

impl fmt::Display for Storm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}\nThe most frequent messages, without msg_id and in_reply_to:",
            self.statement
        )?;
        for flow in &self.flows {
            write!(f, "\n  {flow}")?;
        }
        Ok(())
    }
}

impl std::error::Error for Storm {}

/// The node that wrote a message, and the message's receiver.
type Link = [EndpointId; 2];

/// A message that a node wrote.
struct Written {
    link: Link,
    body: Body,
    at: Duration,
    /// The number of client requests that preceded the message.
    request_count: u64,
}

/// Charges the nodes' messages to the budget, and raises an alarm when it is exhausted.
pub(super) struct StormWatch {
    pub policy: StormPolicy,
    alarm: AlarmSlot,
    refill_per_second: u64,
    tokens: f64,
    refilled_at: Duration,
    request_count: u64,
    recent: VecDeque<Written>,
    recent_bytes: usize,
    /// The names of the endpoints that have appeared in `recent`, by their index.
    names: Vec<Option<String>>,
}

impl Observer for StormWatch {
    fn observe(&mut self, event: Event<'_>) {
        let Event::Sent(sent) = event else {
            return;
        };
        if self.policy == StormPolicy::Ignore {
            return;
        }
        let elapsed = sent.at.saturating_sub(self.refilled_at);
        self.refilled_at = sent.at;
        self.refill(elapsed.as_secs_f64() * self.refill_per_second as f64);
        match sent.src.role {
            Role::Client => {
                self.request_count += 1;
                self.refill(MESSAGES_PER_REQUEST as f64);
            }
            Role::Service => {}
            Role::Node => {
                self.remember([sent.src, sent.dest], sent.body, sent.at);
                self.tokens -= 1.0;
                if self.tokens < 0.0 {
                    self.raise_alarm(sent.at);
                }
            }
        }
    }
}

impl StormWatch {
    pub(super) fn new(policy: StormPolicy, node_count: usize, alarm: AlarmSlot) -> StormWatch {
        let refill_per_second = MESSAGES_PER_NODE_SECOND * node_count as u64;
        StormWatch {
            policy,
            alarm,
            refill_per_second,
            tokens: (RESERVE + refill_per_second) as f64,
            refilled_at: Duration::ZERO,
            request_count: 0,
            recent: VecDeque::new(),
            recent_bytes: 0,
            names: Vec::new(),
        }
    }

    fn capacity(&self) -> u64 {
        RESERVE + self.refill_per_second
    }

    fn refill(&mut self, tokens: f64) {
        self.tokens = (self.tokens + tokens).min(self.capacity() as f64);
    }

    fn remember(&mut self, ends: [Endpoint<'_>; 2], body: &Body, at: Duration) {
        for end in ends {
            let index = end.id.index();
            if self.names.len() <= index {
                self.names.resize(index + 1, None);
            }
            self.names[index].get_or_insert_with(|| end.name.to_owned());
        }
        while self.recent_bytes + body.len() > RECENT_BYTES_MAX
            && let Some(oldest) = self.recent.pop_front()
        {
            self.recent_bytes -= oldest.body.len();
        }
        self.recent_bytes += body.len();
        self.recent.push_back(Written {
            link: ends.map(|end| end.id),
            body: body.clone(),
            at,
            request_count: self.request_count,
        });
    }

    fn name(&self, id: EndpointId) -> &str {
        self.names[id.index()].as_deref().unwrap_or_default()
    }

    /// Returns the names of a link's ends, as the subject and the object of a sentence.
    fn parties(&self, [sender, receiver]: Link) -> [&str; 2] {
        if sender == receiver {
            [self.name(sender), "itself"]
        } else {
            [self.name(sender), self.name(receiver)]
        }
    }

    /// Describes the largest flow among the latest messages, if it repeats.
    pub(super) fn repeating_message(&self, now: Duration) -> Option<String> {
        let start = self.recent.len().saturating_sub(SAMPLE_MESSAGES);
        let oldest = self.recent.get(start)?;
        let span = now.saturating_sub(oldest.at);
        let request_count = self.request_count - oldest.request_count;
        let is_repeating = |count: u64| {
            count >= REPEATS_MIN.max(REPEATS_PER_REQUEST_MIN * request_count)
                && count as f64 >= REPEATS_PER_SECOND_MIN * span.as_secs_f64()
        };
        // No flow is larger than its link's traffic, so a healthy run needs no parsing.
        let mut counts_by_link: BTreeMap<Link, u64> = BTreeMap::new();
        for message in self.recent.range(start..) {
            *counts_by_link.entry(message.link).or_default() += 1;
        }
        if !counts_by_link.into_values().any(is_repeating) {
            return None;
        }
        let flows = Flow::most_frequent(self.recent.range(start..));
        let busiest = flows.first().filter(|flow| is_repeating(flow.count))?;
        let [sender, receiver] = self.parties(busiest.link);
        Some(format!(
            "Within {} ms, {sender} sent {receiver} {}",
            span.as_millis() + 1,
            busiest.describe()
        ))
    }

    fn raise_alarm(&mut self, at: Duration) {
        let statement = format!(
            "A message storm: at {}, the nodes had used up their budget, which holds at most {} messages, and refills by \
             {} per second and {MESSAGES_PER_REQUEST} per request.",
            format_seconds(at),
            Limit::Count(self.capacity()),
            Limit::Count(self.refill_per_second)
        );
        self.alarm.set(self.explain(&statement).map(|storm| Alarm {
            kind: WarningKind::Storm,
            error: storm.into(),
            aborts: self.policy == StormPolicy::Abort,
        }));
        self.policy = StormPolicy::Ignore;
    }

    /// Adds the most frequent of the latest messages to a statement about too many messages. Returns `None` if no
    /// message was observed.
    pub(super) fn explain(&self, statement: &str) -> Option<Storm> {
        let flows = Flow::most_frequent(self.recent.iter());
        let busiest = flows.first()?;
        let [sender, receiver] = self.parties(busiest.link);
        let what = match busiest.most_copies() {
            1 => format!("{} different messages", Limit::Count(busiest.count)),
            copies => format!("the same message {} times", Limit::Count(copies)),
        };
        let statement = format!(
            "{statement} Among the last {}, {sender} sent {receiver} {what}.",
            Limit::Count(self.recent.len() as u64),
        );
        let describe = |flow: &Flow| {
            let [from, to] = flow.link.map(|id| self.name(id));
            format!("{from} → {to}, {}", flow.describe())
        };
        let flows = flows.iter().map(describe).collect();
        Some(Storm { statement, flows })
    }
}

/// The messages of one type on one link.
struct Flow {
    link: Link,
    count: u64,
    /// The number of copies of each body. Copies differ only in `msg_id` and `in_reply_to`.
    copies: BTreeMap<String, u64>,
    /// The latest body, without its IDs.
    latest: String,
    is_reply: bool,
}

impl Flow {
    /// Returns the largest flows first, but replies after the requests that cause them. Omits the
    /// flows that have less than half of the average size.
    fn most_frequent(messages: vec_deque::Iter<'_, Written>) -> Vec<Flow> {
        let mut flows = BTreeMap::new();
        for Written { link, body, .. } in messages.clone().rev() {
            let mut content: Json = body.parse().unwrap_or_default();
            if let Some(fields) = content.as_object_mut() {
                fields.retain(|name, _| name != "msg_id" && name != "in_reply_to");
            }
            let flow = flows
                .entry((*link, content["type"].to_string()))
                .or_insert_with(|| Flow {
                    link: *link,
                    count: 0,
                    copies: BTreeMap::new(),
                    latest: body_text(&content).to_string(),
                    is_reply: is_reply(body),
                });
            flow.count += 1;
            *flow.copies.entry(content.to_string()).or_default() += 1;
        }
        let average_count = (messages.len() / flows.len().max(1)) as u64;
        let mut flows = Vec::from_iter(flows.into_values());
        flows.retain(|flow| 2 * flow.count >= average_count);
        flows.sort_by_key(|flow| (flow.is_reply, Reverse(flow.count)));
        flows.truncate(LISTED_FLOWS_MAX);
        flows
    }

    /// Counts the messages and quotes one. Messages of one type may have nothing else in common.
    fn describe(&self) -> String {
        let count = Limit::Count(self.count);
        let body = shortened_body(&self.latest, BODY_CHARS_MAX);
        match self.copies.len() as u64 {
            1 => format!("this message {count} times: {body}"),
            bodies => format!(
                "{count} messages with {} different bodies, the last of them {body}",
                Limit::Count(bodies)
            ),
        }
    }

    fn most_copies(&self) -> u64 {
        self.copies.values().copied().max().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::observer::Transit;

    /// Lets `node_count` nodes send 2,000 messages in turn, and asks for the repeating message after `silence`.
    fn repeats(node_count: u32, gap_ms: u64, messages_per_request: u32, silence: Duration) -> bool {
        let mut watch = StormWatch::new(StormPolicy::Abort, 1, AlarmSlot::default());
        let body = Body::from(r#"{"type":"read"}"#);
        let gap = Duration::from_millis(gap_ms);
        for index in 0..2_000 {
            let node = (Role::Node, (index % node_count) as usize);
            let mut send =
                |ends| watch.observe(Event::Sent(Transit::between(ends, gap * index, &body)));
            if index % messages_per_request == 0 {
                send([(Role::Client, 200), node]);
            }
            send([node, (Role::Service, 201)]);
        }
        watch.repeating_message(gap * 2_000 + silence).is_some()
    }

    #[test]
    fn reads_of_different_keys_are_not_called_one_message() {
        let mut watch = StormWatch::new(StormPolicy::Abort, 1, AlarmSlot::default());
        for index in 0..100 {
            let body = format!(r#"{{"type":"read","key":{},"msg_id":{index}}}"#, index / 2);
            let ends = [(Role::Node, 0), (Role::Service, 1)];
            let body = Body::from(&*body);
            watch.observe(Event::Sent(Transit::between(ends, Duration::ZERO, &body)));
        }
        let note = watch.repeating_message(Duration::ZERO).unwrap();
        assert!(
            note.contains("100 messages with 50 different bodies"),
            "{note}"
        );
    }

    #[test]
    fn only_a_fast_and_dominant_flow_without_requests_repeats() {
        assert!(repeats(2, 1, 100, Duration::ZERO));
        assert!(!repeats(2, 1, 2, Duration::ZERO), "forwarded requests");
        assert!(!repeats(2, 50, 100, Duration::ZERO), "heartbeats");
        assert!(!repeats(100, 0, 2_000, Duration::ZERO), "no flow dominates");
        assert!(!repeats(2, 1, 100, Duration::from_secs(5)), "a past burst");
    }
}
