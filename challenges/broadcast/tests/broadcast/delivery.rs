//! Measures the exact *delivery time* of each value in a run. That is the time from the value's acknowledgement until
//! the last node receives the value.
//!
//! The checker's stable latency (the time until a value appears in every read) is less precise, because the checker
//! observes a value only when a read happens to return it. This module replays the recorded messages instead.

use std::collections::BTreeMap;
use std::time::Duration;

use eddy_harness::net::{EndpointId, Event, EventKind};
use eddy_harness::simulation::Run;
use serde::Deserialize;

/// The delivery time of every acknowledged value of a run.
pub(crate) struct DeliveryTimes {
    /// One pair per value: when the value was acknowledged, and its delivery time. Acknowledgement times are relative
    /// to the start of the history. The pairs are sorted by delivery time.
    times: Vec<(Duration, Duration)>,
}

impl DeliveryTimes {
    /// Computes the delivery times from the messages of a run.
    ///
    /// # Panics
    ///
    /// Panics if the run did not record all messages, or if an acknowledged value did not reach every node.
    pub(crate) fn from_run(run: &Run, node_count: usize) -> Self {
        Self::excluding_nodes(run, node_count, &[])
    }

    /// Like [`DeliveryTimes::from_run`], but ignores the nodes in `dead_nodes` and the values that those nodes
    /// acknowledged.
    ///
    /// # Panics
    ///
    /// Panics in the same cases as [`DeliveryTimes::from_run`].
    pub(crate) fn excluding_nodes(run: &Run, node_count: usize, dead_nodes: &[usize]) -> Self {
        let is_dead = |node: &EndpointId| dead_nodes.contains(&node.index());
        let mut replay = Replay::default();
        for event in run.journal().events() {
            replay.record(event);
        }
        assert!(
            !replay.acknowledgements.is_empty(),
            "the run recorded no value"
        );
        // `Journal::origin` is the time at which the history began.
        let start_time = run.journal().origin();
        let delivery_time = |(value, &(node, acked_at)): (&i64, &(EndpointId, Duration))| {
            let arrivals = replay
                .arrivals
                .get(value)
                .into_iter()
                .flatten()
                .filter(|(receiver, _)| **receiver != node && !is_dead(receiver));
            assert_eq!(
                arrivals.clone().count() + 1 + dead_nodes.len(),
                node_count,
                "value {value} has not reached every node"
            );
            let last_arrival = arrivals.map(|(_, arrival)| *arrival).max();
            (
                acked_at - start_time,
                last_arrival.unwrap_or(acked_at).saturating_sub(acked_at),
            )
        };
        let mut times: Vec<_> = replay
            .acknowledgements
            .iter()
            .filter(|(_, (node, _))| !is_dead(node))
            .map(delivery_time)
            .collect();
        times.sort_unstable_by_key(|(_, time)| *time);
        Self { times }
    }

    /// Returns a quantile of the delivery times. For example, a `fraction` of 0.5 gives the median.
    pub(crate) fn quantile(&self, fraction: f64) -> Duration {
        let last = self.times.len() - 1;
        self.times[((fraction * self.times.len() as f64) as usize).min(last)].1
    }

    /// Returns the number of values.
    pub(crate) fn count(&self) -> usize {
        self.times.len()
    }

    /// Returns how long the nodes took to catch up after a fault that ended at time `end`. They have caught up once
    /// every node has all values that were acknowledged by `end`.
    pub(crate) fn catch_up_time(&self, end: Duration) -> Duration {
        let earlier_values = self.times.iter().filter(|(acked_at, _)| *acked_at <= end);
        earlier_values
            .map(|(acked_at, delivery_time)| (*acked_at + *delivery_time).saturating_sub(end))
            .max()
            .expect("a value was acknowledged before the fault ended")
    }

    /// Returns the longest delivery time.
    pub(crate) fn max(&self) -> Duration {
        self.quantile(1.0)
    }

    /// Returns the delivery times of the values acknowledged at or after `start`.
    pub(crate) fn since(&self, start: Duration) -> Self {
        let times = self.times.iter().filter(|(acked_at, _)| *acked_at >= start);
        Self {
            times: times.copied().collect(),
        }
    }
}

/// The progress of each value, according to the messages replayed so far.
#[derive(Default)]
struct Replay {
    /// The value in each unanswered broadcast request, keyed by client and message ID.
    requests: BTreeMap<(EndpointId, u64), i64>,
    /// For each value, the first node to acknowledge it, and the time of that acknowledgement.
    acknowledgements: BTreeMap<i64, (EndpointId, Duration)>,
    /// For each value, the time at which gossip delivered the value to each node.
    arrivals: BTreeMap<i64, BTreeMap<EndpointId, Duration>>,
}

/// The fields of a message body that matter here.
#[derive(Deserialize)]
struct Body {
    r#type: String,
    msg_id: Option<u64>,
    in_reply_to: Option<u64>,
    message: Option<i64>,
    /// The values in a message between nodes.
    #[serde(default)]
    values: Vec<i64>,
}

impl Replay {
    fn record(&mut self, event: &Event) {
        let message = &event.message;
        // The replies to reads list every value, so they make up most of the bytes.
        if message.body.contains(r#""read_ok""#) {
            return;
        }
        let body: Body = serde_json::from_str(&message.body).expect("bodies are JSON");
        match (body.r#type.as_str(), event.kind) {
            ("broadcast", EventKind::Send) => {
                let id = body.msg_id.expect("requests have ids");
                let value = body.message.expect("broadcasts have a value");
                self.requests.insert((message.src, id), value);
            }
            ("broadcast_ok", EventKind::Receive) => {
                let id = body.in_reply_to.expect("replies name their request");
                let value = self.requests.remove(&(message.dest, id));
                let acknowledgement = (message.src, event.time);
                let value = value.expect("replies answer a request");
                self.acknowledgements
                    .entry(value)
                    .or_insert(acknowledgement);
            }
            ("gossip" | "batch", EventKind::Receive) => {
                for value in body.values {
                    let nodes = self.arrivals.entry(value).or_default();
                    nodes.entry(message.dest).or_insert(event.time);
                }
            }
            _ => {}
        }
    }
}
