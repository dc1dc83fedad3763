//! Infers the current leader from the messages between nodes, without any knowledge of the protocol. The adversary, a
//! nemesis that makes targeted attacks, uses the result to choose a victim.
//!
//! A message's **shape** is its type and its field names. A node makes a **broadcast** when it sends two messages of
//! the same shape to different nodes at the same time. A broadcast is **routine** if its shape also occurs in the
//! broadcasts of a healthy cluster. Heartbeats are routine, for example, but requests for votes are not. A node **takes
//! over** as leader when it makes a non-routine broadcast and then a routine one.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use serde_json::value::RawValue;

use crate::cluster::net::{Body, Message, is_reply};

/// The longest time between two messages of one broadcast. If a node starts a thread for each peer, the messages can be
/// about this far apart. With a much longer window, separate retries to different peers would look like a broadcast.
const BROADCAST_WINDOW: Duration = Duration::from_millis(2);

/// How many of the latest messages `recent_send_count` considers.
const RECENT_MESSAGE_COUNT: usize = 6;

/// A shape includes this many levels of nested fields. Two levels are enough for a message that is wrapped in an
/// envelope. A third level would reach into the replicated data, whose keys vary between messages.
const SHAPE_DEPTH: usize = 2;

/// The field names and the `type` of a message.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Shape(BTreeSet<String>);

impl Shape {
    fn from_body(body: &str) -> Shape {
        let mut shape = Shape::default();
        shape.add_fields(body, "", SHAPE_DEPTH);
        shape
    }

    fn add_fields(&mut self, object: &str, path: &str, depth: usize) {
        let fields: BTreeMap<&str, &RawValue> = serde_json::from_str(object).unwrap_or_default();
        for (name, value) in fields {
            let path = format!("{path}.{name}");
            let value = value.get();
            if name.eq_ignore_ascii_case("type") {
                self.0.insert(format!("{path}={value}"));
            } else if depth > 1 && value.starts_with('{') {
                self.add_fields(value, &path, depth - 1);
            }
            self.0.insert(path);
        }
    }

    /// Returns whether two shapes belong to the same kind of message. Many encoders omit empty fields, so it is enough
    /// that one shape is a subset of the other.
    fn matches(&self, other: &Shape) -> bool {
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

/// What a message reveals about its sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Observation {
    /// The message reveals no new broadcast.
    NoBroadcast,
    /// A routine broadcast, such as a heartbeat.
    RoutineBroadcast,
    /// A non-routine broadcast. The sender has probably started an election.
    Candidacy,
    /// A routine broadcast after a non-routine one. The sender has probably become leader. The field is the ID of the
    /// routine broadcast's first message.
    Takeover(u64),
}

/// Detects broadcasts, elections and takeovers in the messages between nodes.
#[derive(Default)]
pub(super) struct TrafficAnalyzer {
    /// For each sender, the most recent message that may have started a broadcast.
    broadcast_starts: BTreeMap<usize, BroadcastStart>,
    recent_senders: VecDeque<usize>,
    last_broadcast_shape: Option<Shape>,
    routine_shapes: BTreeSet<Shape>,
    /// While this is true, the shape of every broadcast is added to `routine_shapes`.
    is_learning: bool,
    /// The nodes whose last broadcast was non-routine.
    candidates: BTreeSet<usize>,
}

impl TrafficAnalyzer {
    /// Observes a message between two nodes.
    pub(super) fn observe(&mut self, at: Duration, message: &Message) -> Observation {
        let from = message.src.index();
        self.recent_senders.push_back(from);
        if self.recent_senders.len() > RECENT_MESSAGE_COUNT {
            self.recent_senders.pop_front();
        }
        let Some((first_id, shape)) = self.detect_broadcast(at, message) else {
            return Observation::NoBroadcast;
        };
        if self.is_learning {
            self.routine_shapes.insert(shape.clone());
        }
        let is_routine = self
            .routine_shapes
            .iter()
            .any(|routine_shape| routine_shape.matches(&shape));
        self.last_broadcast_shape = Some(shape);
        if !is_routine {
            self.candidates.insert(from);
            Observation::Candidacy
        } else if self.candidates.remove(&from) {
            Observation::Takeover(first_id)
        } else {
            Observation::RoutineBroadcast
        }
    }

    /// If `message` is the second message of a broadcast, returns the ID of the first message and the broadcast's
    /// shape.
    fn detect_broadcast(&mut self, at: Duration, message: &Message) -> Option<(u64, Shape)> {
        if is_reply(&message.body) {
            return None;
        }
        let from = message.src.index();
        let to = message.dest.index();
        let new_start = BroadcastStart {
            at,
            id: message.id,
            receivers: vec![to],
            body: message.body.clone(),
        };
        let first = self
            .broadcast_starts
            .entry(from)
            .or_insert_with(|| new_start.clone());
        if first.receivers.contains(&to) || at - first.at > BROADCAST_WINDOW {
            *first = new_start;
            return None;
        }
        // Parsing messages is the adversary's main CPU cost. To parse less, assume that the third and later messages of
        // a broadcast have the same shape as the first message.
        if first.receivers.len() > 1 {
            first.receivers.push(to);
            return None;
        }
        let shape = Shape::from_body(&message.body);
        if first.body != message.body && !Shape::from_body(&first.body).matches(&shape) {
            *first = new_start;
            return None;
        }
        first.receivers.push(to);
        Some((first.id, shape))
    }

    /// Starts to learn which shapes are routine. The most recent broadcast counts as routine, and so does every further
    /// broadcast until `stop_learning` is called. Call this when the cluster has just acknowledged a write, which shows
    /// that it is healthy.
    pub(super) fn start_learning(&mut self) {
        self.is_learning = true;
        self.routine_shapes
            .extend(self.last_broadcast_shape.clone());
        self.candidates.clear();
    }

    pub(super) fn stop_learning(&mut self) {
        self.is_learning = false;
    }

    /// Returns how many of the last `RECENT_MESSAGE_COUNT` messages came from `node`.
    pub(super) fn recent_send_count(&self, node: usize) -> usize {
        self.recent_senders
            .iter()
            .filter(|sender| **sender == node)
            .count()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::net::EndpointId;

    fn send_broadcast(
        analyzer: &mut TrafficAnalyzer,
        at_secs: u64,
        from: usize,
        body: &str,
    ) -> Observation {
        let [first, second] = [1, 2].map(|offset| {
            let [src, dest] = [from, (from + offset) % 3].map(EndpointId::of_node);
            let message = Message::new(0, src, dest, body.into());
            analyzer.observe(Duration::from_secs(at_secs), &message)
        });
        assert_eq!(first, Observation::NoBroadcast);
        second
    }

    #[test]
    fn takeover_is_detected_in_different_message_formats() {
        for [routine, without_empty_fields, non_routine] in [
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
            let analyzer = &mut TrafficAnalyzer::default();
            send_broadcast(analyzer, 1, 0, routine);
            analyzer.start_learning();
            analyzer.stop_learning();
            let observations = [
                send_broadcast(analyzer, 2, 0, without_empty_fields),
                send_broadcast(analyzer, 3, 0, routine),
                send_broadcast(analyzer, 4, 1, non_routine),
                send_broadcast(analyzer, 5, 1, without_empty_fields),
                send_broadcast(analyzer, 6, 1, routine),
            ];
            let takeovers = observations.map(|observation| observation == Observation::Takeover(0));
            assert_eq!(takeovers, [false, false, false, true, false], "{routine}");
        }
    }

    #[test]
    fn replies_to_two_nodes_are_not_a_broadcast() {
        let reply = r#"{"type":"ok","in_reply_to":1}"#;
        assert_eq!(
            send_broadcast(&mut TrafficAnalyzer::default(), 1, 0, reply),
            Observation::NoBroadcast
        );
    }
}
