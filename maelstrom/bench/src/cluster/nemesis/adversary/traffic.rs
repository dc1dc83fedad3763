//! Infers from the messages between nodes which node is in charge, without knowing the protocol.
//!
//! A **broadcast** is two messages of the same shape that a node sends to different nodes at the same time. The shapes
//! that are broadcast while the cluster works are **routine**: heartbeats and replication. A node **takes over** when
//! it makes a routine broadcast after an unusual one, such as a request for votes.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use serde_json::value::RawValue;

use crate::net::{Body, Message, is_reply};

/// The longest time between two messages of one broadcast. In real time, a node that starts a thread for each peer
/// needs about this long. A much longer span would mistake separate retries to different peers for a broadcast.
const BROADCAST_SPAN: Duration = Duration::from_millis(2);

/// The number of recent messages among which the busiest sender is chosen.
const RECENT_SENDERS: usize = 6;

/// The number of levels of nested objects in a shape. Two levels cover a message that is wrapped in an envelope. A
/// third level would include the replicated data.
const SHAPE_DEPTH: usize = 2;

/// The field names and the `type` of a message.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Shape(BTreeSet<String>);

impl Shape {
    fn of(body: &str) -> Shape {
        let mut shape = Shape::default();
        shape.add(body, "", SHAPE_DEPTH);
        shape
    }

    fn add(&mut self, object: &str, path: &str, depth: usize) {
        let fields: BTreeMap<&str, &RawValue> = serde_json::from_str(object).unwrap_or_default();
        for (name, value) in fields {
            let (path, value) = (format!("{path}.{name}"), value.get());
            if name.eq_ignore_ascii_case("type") {
                self.0.insert(format!("{path}={value}"));
            } else if depth > 1 && value.starts_with('{') {
                self.add(value, &path, depth - 1);
            }
            self.0.insert(path);
        }
    }

    /// Returns whether two messages are of the same kind. A shape also matches a subset of its fields, because many
    /// encoders omit empty fields.
    fn resembles(&self, other: &Shape) -> bool {
        self.0.is_subset(&other.0) || other.0.is_subset(&self.0)
    }
}

/// A message that may be the first of a broadcast.
#[derive(Clone)]
struct BroadcastStart {
    at: Duration,
    id: u64,
    body: Body,
    /// The receivers of this message and of the later messages in the broadcast.
    receivers: Vec<usize>,
}

/// What a message shows about its sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sign {
    Nothing,
    /// A routine broadcast.
    Broadcast,
    /// An unusual broadcast.
    Candidacy,
    /// A routine broadcast after an unusual one, with the ID of its first message.
    Takeover(u64),
}

/// What the adversary has seen of the messages between nodes.
#[derive(Default)]
pub(super) struct Traffic {
    last_sent: BTreeMap<usize, BroadcastStart>,
    recent_senders: VecDeque<usize>,
    last_broadcast: Option<Shape>,
    routine: BTreeSet<Shape>,
    is_learning: bool,
    /// The nodes whose last broadcast was unusual.
    candidates: BTreeSet<usize>,
}

impl Traffic {
    /// Observes a message between two nodes.
    pub fn sent(&mut self, at: Duration, message: &Message) -> Sign {
        let from = message.src.index();
        self.recent_senders.push_back(from);
        if self.recent_senders.len() > RECENT_SENDERS {
            self.recent_senders.pop_front();
        }
        let Some((first_id, shape)) = self.broadcast(at, message) else {
            return Sign::Nothing;
        };
        if self.is_learning {
            self.routine.insert(shape.clone());
        }
        let is_routine = self
            .routine
            .iter()
            .any(|routine_shape| routine_shape.resembles(&shape));
        self.last_broadcast = Some(shape);
        if !is_routine {
            self.candidates.insert(from);
            Sign::Candidacy
        } else if self.candidates.remove(&from) {
            Sign::Takeover(first_id)
        } else {
            Sign::Broadcast
        }
    }

    /// Returns the ID of a broadcast's first message and its shape, if `message` is the broadcast's second message.
    fn broadcast(&mut self, at: Duration, message: &Message) -> Option<(u64, Shape)> {
        if is_reply(&message.body) {
            return None;
        }
        let (from, to) = (message.src.index(), message.dest.index());
        let sent = BroadcastStart {
            at,
            id: message.id,
            receivers: vec![to],
            body: message.body.clone(),
        };
        let first = self.last_sent.entry(from).or_insert_with(|| sent.clone());
        if first.receivers.contains(&to) || at - first.at > BROADCAST_SPAN {
            *first = sent;
            return None;
        }
        // Parsing is the adversary's main cost, so the third and later messages are assumed to match.
        if first.receivers.len() > 1 {
            first.receivers.push(to);
            return None;
        }
        let shape = Shape::of(&message.body);
        if first.body != message.body && !Shape::of(&first.body).resembles(&shape) {
            *first = sent;
            return None;
        }
        first.receivers.push(to);
        Some((first.id, shape))
    }

    /// Treats the last broadcast and all following broadcasts as routine. Called when the cluster has just acknowledged
    /// a write.
    pub fn start_learning(&mut self) {
        self.is_learning = true;
        self.routine.extend(self.last_broadcast.clone());
        self.candidates.clear();
    }

    pub fn stop_learning(&mut self) {
        self.is_learning = false;
    }

    /// Returns how many of the last few messages a node sent.
    pub fn activity(&self, node: usize) -> usize {
        self.recent_senders
            .iter()
            .filter(|sender| **sender == node)
            .count()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::net::EndpointId;

    fn broadcast(traffic: &mut Traffic, second: u64, from: usize, body: &str) -> Sign {
        let [first, second] = [1, 2].map(|offset| {
            let [src, dest] = [from, (from + offset) % 3].map(EndpointId::of_node);
            let message = Message::new(0, src, dest, body.into());
            traffic.sent(Duration::from_secs(second), &message)
        });
        assert_eq!(first, Sign::Nothing);
        second
    }

    #[test]
    fn routine_broadcast_after_an_unusual_one_is_a_takeover_in_any_encoding() {
        for [routine, without_empty_fields, unusual] in [
            [
                r#"{"type":"a","n":1,"log":[1]}"#,
                r#"{"type":"a","n":2}"#,
                r#"{"type":"b","n":2}"#,
            ],
            [
                r#"{"type":"peer","msg":{"Ping":{"log":[1]}}}"#,
                r#"{"type":"peer","msg":{"Ping":{}}}"#,
                r#"{"type":"peer","msg":{"Elect":{}}}"#,
            ],
            [
                r#"{"type":"peer","msg":{"Type":3,"Log":[1]}}"#,
                r#"{"type":"peer","msg":{"Type":3}}"#,
                r#"{"type":"peer","msg":{"Type":5}}"#,
            ],
        ] {
            let traffic = &mut Traffic::default();
            broadcast(traffic, 1, 0, routine);
            traffic.start_learning();
            traffic.stop_learning();
            let signs = [
                broadcast(traffic, 2, 0, without_empty_fields),
                broadcast(traffic, 3, 0, routine),
                broadcast(traffic, 4, 1, unusual),
                broadcast(traffic, 5, 1, without_empty_fields),
                broadcast(traffic, 6, 1, routine),
            ];
            let takeovers = signs.map(|sign| sign == Sign::Takeover(0));
            assert_eq!(takeovers, [false, false, false, true, false], "{routine}");
        }
    }

    #[test]
    fn replies_to_two_nodes_are_not_a_broadcast() {
        let reply = r#"{"type":"ok","in_reply_to":1}"#;
        assert_eq!(
            broadcast(&mut Traffic::default(), 1, 0, reply),
            Sign::Nothing
        );
    }
}
