//! Tests whole clusters on a minimal simulated network, without the runtime or a workload.

mod backlog;
mod bounds;
mod faults;
mod groups;
mod restarts;
mod silence;
mod star;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use eddy_harness::seed::Seed;
use eddy_harness::simulation::for_seeds;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use test_support::seeds::seeds;
use tokio::time::Instant;

use crate::Windows;
use crate::gossip::{Gossip, Sync as SyncHeader};
use crate::logs::Logs;
use crate::logs::{Item, Origin};
use crate::replica::Replica;
use crate::timing::to_ms;

/// The default one-way latency of a message.
const HOP: Duration = Duration::from_millis(100);
/// The batching settings of most tests: the hub sends a round every 400 ms.
const WINDOWS: Windows = Windows::every(Duration::from_millis(400));

/// Decides whether a message is lost. The arguments are the time since the start of the test, the sender, the receiver
/// and a random number generator.
type LossPredicate = Box<dyn Fn(Duration, usize, usize, &mut ChaCha8Rng) -> bool>;

/// What clients could read from a node: for each origin, the latest value of each key, and all values without a key in the
/// order of their delivery. A lost, repeated or reordered value thus makes two nodes differ.
type Data<T> = BTreeMap<(Origin, Option<<T as Item>::Key>), Vec<T>>;

struct Cluster<T: Item> {
    nodes: Vec<Replica<T>>,
    data: Vec<Data<T>>,
    windows: Windows,
    /// The values that each node received from the network, in order of arrival.
    received: Vec<Vec<(Origin, T)>>,
    /// The arrival time of each value in `received`.
    received_at: Vec<Vec<Instant>>,
    /// The time at which each value was published, in order.
    published_at: Vec<Instant>,
    /// The messages in flight, as a map from (arrival time, sequence number) to (sender, receiver, message).
    in_flight: BTreeMap<(Instant, u64), (usize, usize, Gossip<T>)>,
    /// The total number of messages that all nodes have sent, apart from offers.
    total_sent: u64,
    /// The total number of values in those messages.
    sent_value_count: usize,
    /// The number of offers, which nodes send even in an idle cluster.
    offer_count: u64,
    /// If false, the network drops every offer, which leaves only the repairs of faults that a node has noticed.
    has_anti_entropy: bool,
    /// If false, the network drops every message of the repairs, which leaves only the fast path.
    has_repairs: bool,
    /// The number of messages that each node has sent or received.
    message_counts_by_node: Vec<u64>,
    /// When each node is polled next. As in the runtime, that happens only after an event or at the node's deadline.
    poll_at: Vec<Option<Instant>>,
    start: Instant,
    now: Instant,
    is_lost: LossPredicate,
    /// The maximum random delay that is added to `hop`.
    jitter: Duration,
    /// The one-way latency of a message.
    hop: Duration,
    /// How much longer the messages of each node take.
    delays: Vec<Duration>,
    rng: ChaCha8Rng,
}

impl<T: Item + PartialEq> Cluster<T> {
    fn new(node_count: usize, windows: Windows, seed: u64) -> Self {
        let now = Instant::now();
        let new_node = |node| {
            Replica::new(
                Origin {
                    node,
                    incarnation: 100,
                },
                Logs::new(),
                node_count,
                windows,
                now,
            )
        };
        Self {
            nodes: (0..node_count).map(new_node).collect(),
            data: vec![Data::<T>::new(); node_count],
            windows,
            received: (0..node_count).map(|_| Vec::new()).collect(),
            received_at: vec![Vec::new(); node_count],
            published_at: Vec::new(),
            in_flight: BTreeMap::new(),
            total_sent: 0,
            sent_value_count: 0,
            offer_count: 0,
            has_anti_entropy: true,
            has_repairs: true,
            message_counts_by_node: vec![0; node_count],
            poll_at: vec![Some(now); node_count],
            start: now,
            now,
            is_lost: Box::new(|_, _, _, _| false),
            jitter: Duration::ZERO,
            hop: HOP,
            delays: vec![Duration::ZERO; node_count],
            rng: ChaCha8Rng::seed_from_u64(seed),
        }
    }

    fn publish(&mut self, node: usize, value: T) {
        self.published_at.push(self.now);
        self.apply(node, self.nodes[node].origin, &value);
        self.nodes[node].publish(value, self.now);
        self.poll_at[node] = Some(self.now);
    }

    /// Replaces a node with an empty one, as if it had lost its disk.
    fn restart(&mut self, node: usize) {
        self.nodes[node].state.logs = Logs::new();
        self.restart_with_disk(node);
        self.data[node].clear();
        self.received[node].clear();
        self.received_at[node].clear();
    }

    /// Replaces a node with one that has only its logs.
    fn restart_with_disk(&mut self, node: usize) {
        let incarnation = self.nodes[node].origin.incarnation + 100;
        let logs = std::mem::replace(&mut self.nodes[node].state.logs, Logs::new());
        self.nodes[node] = Replica::new(
            Origin { node, incarnation },
            logs,
            self.nodes.len(),
            self.windows,
            self.now,
        );
        self.poll_at[node] = Some(self.now);
    }

    fn stranded_nodes(&self) -> Vec<usize> {
        (0..self.nodes.len())
            .filter(|&node| self.nodes[node].state.is_stranded)
            .collect()
    }

    /// Collects the messages that the nodes send now, and puts them on the network.
    fn send_pending_messages(&mut self) {
        for node in 0..self.nodes.len() {
            self.poll(node);
        }
    }

    /// Puts the messages that one node sends now on the network.
    fn poll(&mut self, node: usize) {
        for (peer, gossip) in self.nodes[node].poll(self.now) {
            if gossip.sync.is_some() && !self.has_repairs {
                continue;
            }
            if is_offer(&gossip) {
                self.offer_count += 1;
                if !self.has_anti_entropy {
                    continue;
                }
            } else {
                self.total_sent += 1;
            }
            let value_count: usize = gossip.runs.iter().map(|run| run.values.len()).sum();
            assert!(
                value_count <= 1024,
                "a message carries {value_count} values"
            );
            self.sent_value_count += value_count;
            self.message_counts_by_node[node] += 1;
            let elapsed = self.now - self.start;
            if (self.is_lost)(elapsed, node, peer, &mut self.rng) {
                continue;
            }
            let jitter = self.jitter.mul_f64(self.rng.random());
            let number = self.total_sent + self.offer_count;
            let key = (self.now + self.hop + self.delays[node] + jitter, number);
            self.in_flight.insert(key, (node, peer, gossip));
        }
        self.poll_at[node] = self.nodes[node].next_deadline();
    }

    /// Runs the cluster until time `end`, which is relative to the start of the test. Returns whether any message other
    /// than an offer was sent.
    fn run_until(&mut self, end: Duration) -> bool {
        let end = self.start + end;
        let sent_before = self.total_sent;
        loop {
            for node in 0..self.nodes.len() {
                if self.poll_at[node].is_some_and(|at| at <= self.now) {
                    self.poll(node);
                }
            }
            let arrival = self
                .in_flight
                .keys()
                .next()
                .map(|(arrives_at, _)| *arrives_at);
            let timer = self.poll_at.iter().flatten().min().copied();
            let next = arrival.into_iter().chain(timer).min();
            let Some(next) = next.filter(|next| *next <= end) else {
                self.now = end;
                return self.total_sent > sent_before;
            };
            assert!(
                next > self.now || Some(next) == arrival,
                "a timer is still due after it was handled"
            );
            self.now = next.max(self.now);
            while let Some(entry) = self.in_flight.first_entry()
                && entry.key().0 <= self.now
            {
                let (from, to, gossip) = entry.remove();
                self.message_counts_by_node[to] += 1;
                let received = self.nodes[to].receive(from, gossip, self.now);
                self.received_at[to].extend(received.iter().map(|_| self.now));
                for (origin, value) in &received {
                    self.apply(to, *origin, value);
                }
                self.received[to].extend(received);
                self.poll_at[to] = Some(self.now);
            }
        }
    }

    /// Restarts `restarted_nodes`, and permanently disconnects `down_nodes`.
    fn restart_and_disconnect(&mut self, restarted_nodes: &[usize], down_nodes: &[usize]) {
        for &node in restarted_nodes {
            self.restart(node);
        }
        let down_nodes = down_nodes.to_vec();
        self.is_lost =
            Box::new(move |_, from, to, _| down_nodes.contains(&from) || down_nodes.contains(&to));
    }

    fn run_for(&mut self, duration: Duration) {
        self.run_until(self.now - self.start + duration);
    }

    fn has_converged(&self) -> bool {
        self.agrees_without(&[])
    }

    /// Returns whether clients would read the same data from all nodes that are not `down`.
    fn agrees_without(&self, down: &[usize]) -> bool {
        let mut data = (0..self.nodes.len())
            .filter(|node| !down.contains(node))
            .map(|node| &self.data[node]);
        let first = data.next();
        data.all(|other| Some(other) == first)
    }

    /// Adds a published or delivered value to a node's data, as a solution would.
    fn apply(&mut self, node: usize, origin: Origin, value: &T) {
        let keys = value.keys();
        if keys.is_empty() {
            self.data[node]
                .entry((origin, None))
                .or_default()
                .push(value.clone());
        }
        for key in keys {
            self.data[node].insert((origin, Some(key)), vec![value.clone()]);
        }
    }
}

impl Cluster<i64> {
    /// Returns the maximum delivery latency of the values published at or after `since`. The values must be the numbers
    /// 1, 2, 3 and so on, in order of publication.
    fn max_latency_since(&self, since: Instant) -> Duration {
        let arrivals = self
            .received
            .iter()
            .flatten()
            .zip(self.received_at.iter().flatten());
        let latencies = arrivals.filter_map(|((_, value), received_at)| {
            let published_at = self.published_at[*value as usize - 1];
            (published_at >= since).then(|| *received_at - published_at)
        });
        latencies.max().expect("a value arrived")
    }
}

fn is_offer<T>(gossip: &Gossip<T>) -> bool {
    gossip
        .sync
        .as_ref()
        .is_some_and(|sync| sync.holds.is_some() && sync.ask.is_none() && sync.answer.is_none())
}

const fn secs(count: u64) -> Duration {
    Duration::from_secs(count)
}

pub(crate) const fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}
