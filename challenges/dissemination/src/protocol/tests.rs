//! Tests the broadcast protocol on a minimal simulated network, without the runtime or a workload.
//!
//! An *item* is a value that a node publishes. Nodes send their items to a *hub*, which is initially node 0. The hub
//! forwards the items to all nodes in periodic batches called *rounds*.
//!
//! A node's incarnation number changes on every restart. In these tests, the number is 7 at first and 8 after a
//! restart.

mod levels;
mod restarts;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::Windows;
use crate::gossip::{Gossip, Header};
use crate::log::Item;
use crate::star::StarNode;
use crate::vector::Origin;

/// The one-way latency of a message.
const HOP: Duration = Duration::from_millis(100);
/// The batching settings of most tests: the hub sends a round every 400 ms.
const WINDOWS: Windows = Windows::every(Duration::from_millis(400));

/// Decides whether a message is lost. The arguments are the time since the start of the test, the sender, the receiver
/// and a random number generator.
type LossPredicate = Box<dyn Fn(Duration, usize, usize, &mut ChaCha8Rng) -> bool>;

struct Cluster<T: Item> {
    nodes: Vec<StarNode<T>>,
    /// The items that each node received from the network, in order of arrival.
    received: Vec<Vec<(Origin, T)>>,
    /// The arrival time of each item in `received`.
    received_at: Vec<Vec<Instant>>,
    /// The time at which each item was published, in order.
    published_at: Vec<Instant>,
    /// The messages in flight, as a map from (arrival time, sequence number) to (sender, receiver, message).
    in_flight: BTreeMap<(Instant, u64), (usize, usize, Gossip<T>)>,
    /// The total number of messages that all nodes have sent.
    total_sent: u64,
    /// The number of messages that each node has sent or received.
    message_counts_by_node: Vec<u64>,
    start: Instant,
    now: Instant,
    is_lost: LossPredicate,
    /// The maximum random delay that is added to `HOP`.
    jitter: Duration,
    /// A fixed delay that is added to `HOP`.
    extra_delay: Duration,
    rng: ChaCha8Rng,
}

impl<T: Item> Cluster<T> {
    fn new(node_count: usize, windows: Windows, seed: u64) -> Self {
        let now = Instant::now();
        let new_node = |me| StarNode::new(me, node_count, 7, windows, now);
        Self {
            nodes: (0..node_count).map(new_node).collect(),
            received: (0..node_count).map(|_| Vec::new()).collect(),
            received_at: vec![Vec::new(); node_count],
            published_at: Vec::new(),
            in_flight: BTreeMap::new(),
            total_sent: 0,
            message_counts_by_node: vec![0; node_count],
            start: now,
            now,
            is_lost: Box::new(|_, _, _, _| false),
            jitter: Duration::ZERO,
            extra_delay: Duration::ZERO,
            rng: ChaCha8Rng::seed_from_u64(seed),
        }
    }

    fn publish(&mut self, node: usize, item: T) {
        self.published_at.push(self.now);
        self.nodes[node].publish(item, self.now);
    }

    /// Collects the messages that the nodes send now, and puts them on the network.
    fn send_pending_messages(&mut self) {
        for node in 0..self.nodes.len() {
            for (peer, gossip) in self.nodes[node].poll_outgoing(self.now) {
                self.total_sent += 1;
                self.message_counts_by_node[node] += 1;
                let elapsed = self.now - self.start;
                if (self.is_lost)(elapsed, node, peer, &mut self.rng) {
                    continue;
                }
                let jitter = self.jitter.mul_f64(self.rng.random());
                let key = (self.now + HOP + self.extra_delay + jitter, self.total_sent);
                self.in_flight.insert(key, (node, peer, gossip));
            }
        }
    }

    /// Runs the cluster until time `end`, which is relative to the start of the test. Returns whether any message was
    /// sent.
    fn run_until(&mut self, end: Duration) -> bool {
        let end = self.start + end;
        let sent_before = self.total_sent;
        loop {
            self.send_pending_messages();
            let arrival = self
                .in_flight
                .keys()
                .next()
                .map(|(arrives_at, _)| *arrives_at);
            let timer = self.nodes.iter().filter_map(StarNode::next_deadline).min();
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
                self.received[to].extend(received);
            }
        }
    }

    fn has_converged(&self) -> bool {
        let first = self.nodes[0].logs.vector();
        self.nodes.iter().all(|node| node.logs.vector() == first)
    }
}

impl Cluster<i64> {
    /// Returns the maximum delivery latency of the items published at or after `since`. The items must be the numbers
    /// 1, 2, 3 and so on, in order of publication.
    fn max_latency_since(&self, since: Instant) -> Duration {
        let arrivals = self
            .received
            .iter()
            .flatten()
            .zip(self.received_at.iter().flatten());
        let latencies = arrivals.filter_map(|((_, item), received_at)| {
            let published_at = self.published_at[*item as usize - 1];
            (published_at >= since).then(|| *received_at - published_at)
        });
        latencies.max().expect("an item arrived")
    }
}

fn secs(count: u64) -> Duration {
    Duration::from_secs(count)
}

#[test]
fn items_arrive_once_and_in_order_despite_loss_and_reordering() {
    for seed in 0..20 {
        let mut cluster = Cluster::<i64>::new(7, WINDOWS, seed);
        cluster.jitter = Duration::from_millis(300);
        cluster.is_lost = Box::new(|elapsed, _, _, rng| elapsed < secs(20) && rng.random_bool(0.1));
        let mut published_count = 0;
        for item in 1..=100 {
            let node = cluster.rng.random_range(0..7);
            cluster.publish(node, item);
            published_count += 1;
            cluster.run_until(Duration::from_millis(200) * item as u32);
        }
        cluster.run_until(secs(60));
        assert!(cluster.has_converged(), "seed {seed}");
        for (node, received) in cluster.received.iter().enumerate() {
            let own_item_count = cluster.nodes[node]
                .logs
                .vector()
                .get(cluster.nodes[node].origin);
            assert_eq!(received.len() as u64 + own_item_count, published_count);
            let mut last_item_by_origin = BTreeMap::new();
            for (origin, item) in received {
                let previous_item = last_item_by_origin.insert(*origin, *item);
                assert!(
                    previous_item < Some(*item),
                    "{previous_item:?} before {item}"
                );
            }
        }
    }
}

#[test]
fn single_item_takes_two_hops_and_one_confirmation_per_link() {
    let mut cluster = Cluster::new(5, WINDOWS, 0);
    cluster.run_until(secs(5));
    let startup_message_count = cluster.total_sent;
    cluster.publish(3, 1_i64);
    cluster.run_until(secs(5) + 2 * HOP);
    assert!(cluster.has_converged());
    cluster.run_until(secs(10));
    assert_eq!(
        cluster.total_sent - startup_message_count,
        1 + 4 + 4,
        "one message to the hub, four from the hub, and four confirmations"
    );
    assert!(
        !cluster.run_until(secs(1000)),
        "the cluster is silent afterwards"
    );
}

#[test]
fn partitioned_nodes_agree_on_a_new_hub() {
    let mut cluster = Cluster::<i64>::new(6, WINDOWS, 0);
    cluster.is_lost = Box::new(|elapsed, from, to, _| {
        elapsed > secs(2) && elapsed < secs(20) && (from < 3) != (to < 3)
    });
    for step in 0..40_u64 {
        cluster.publish((step % 6) as usize, step as i64);
        cluster.run_until(Duration::from_millis(500) * (step as u32 + 1));
    }
    let hubs: Vec<usize> = cluster.nodes.iter().map(StarNode::hub).collect();
    assert_eq!(hubs, [0, 0, 0, 3, 3, 3]);
    assert!(!cluster.has_converged());
    cluster.run_until(secs(22));
    assert!(
        cluster.has_converged(),
        "no convergence two seconds after the partition healed"
    );
    cluster.run_until(secs(40));
    let hubs: BTreeSet<usize> = cluster.nodes.iter().map(StarNode::hub).collect();
    assert_eq!(
        hubs,
        BTreeSet::from([0]),
        "all nodes use the same hub again"
    );
}

#[test]
fn large_backlog_is_split_into_bounded_messages() {
    let mut cluster = Cluster::new(3, WINDOWS, 0);
    cluster.is_lost = Box::new(|elapsed, from, to, _| elapsed < secs(10) && (from == 2 || to == 2));
    for item in 0..10_000_i64 {
        cluster.publish(1, item);
    }
    cluster.run_until(secs(10));
    assert!(cluster.received[2].is_empty());
    while !cluster.has_converged() {
        cluster.send_pending_messages();
        let max_size = cluster
            .in_flight
            .values()
            .map(|(_, _, gossip)| gossip.item_count())
            .max();
        assert!(max_size.unwrap_or(0) <= crate::send::MAX_ITEMS);
        let elapsed = cluster.now - cluster.start + Duration::from_millis(10);
        cluster.run_until(elapsed);
        assert!(elapsed < secs(20), "the backlog takes too long");
    }
}

/// A running total. Each total supersedes the earlier totals from the same node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Total(u64);

impl Item for Total {
    type Key = ();

    fn keys(&self) -> Vec<()> {
        vec![()]
    }
}

#[test]
fn superseded_items_are_dropped_on_every_node() {
    let mut cluster = Cluster::new(3, WINDOWS, 0);
    for total in 0..1000 {
        cluster.publish(1, Total(total));
        cluster.run_until(Duration::from_millis(10 * total));
    }
    cluster.run_until(secs(20));
    assert!(cluster.has_converged());
    for node in &cluster.nodes {
        assert_eq!(node.logs.item_count(), 1);
    }
    assert_eq!(
        cluster.received[2].last().map(|(_, value)| value),
        Some(&Total(999))
    );
}

#[test]
fn restarted_node_receives_the_full_state() {
    for restarted_node in [0, 2] {
        let mut cluster = Cluster::<i64>::new(4, WINDOWS, 0);
        for item in 0..100 {
            cluster.publish((item % 4) as usize, item);
        }
        cluster.run_until(secs(5));
        assert!(cluster.has_converged());
        let now = cluster.now;
        cluster.nodes[restarted_node] = StarNode::new(restarted_node, 4, 8, WINDOWS, now);
        cluster.received[restarted_node].clear();
        cluster.run_until(secs(10));
        assert_eq!(
            cluster.received[restarted_node].len(),
            100,
            "n{restarted_node} must receive all items, including its own"
        );
        cluster.publish(restarted_node, 100);
        cluster.run_until(secs(15));
        assert!(cluster.has_converged());
        assert!(
            !cluster.run_until(secs(1000)),
            "the cluster is silent afterwards"
        );
    }
}

/// When the hub sends to node 2, it omits the items that node 2 published. But node 2 loses those items when it
/// restarts. After the restart, node 2 must not acknowledge a message that omits those items, or the hub would never
/// send them.
#[test]
fn restarted_node_recovers_items_omitted_from_hub_messages() {
    let mut cluster = Cluster::<i64>::new(3, WINDOWS, 0);
    cluster.is_lost = Box::new(|elapsed, from, to, _| match (from, to) {
        (0, 2) => elapsed < secs(3),
        (2, 0) => (secs(3)..secs(8)).contains(&elapsed),
        _ => false,
    });
    for item in 0..5 {
        cluster.publish(2, item);
    }
    cluster.run_until(secs(3));
    cluster.nodes[2] = StarNode::new(2, 3, 8, WINDOWS, cluster.now);
    cluster.received[2].clear();
    cluster.run_until(secs(20));
    assert!(cluster.has_converged());
    assert_eq!(cluster.received[2].len(), 5);
}

/// Node 1 sends a message and then restarts. The message reaches the hub late, and carries the old incarnation number.
/// The hub mistakes this for another restart, and resets its link to node 1. The cluster must still converge.
#[test]
fn delayed_pre_restart_message_does_not_block_delivery() {
    let mut cluster = Cluster::<i64>::new(3, WINDOWS, 0);
    cluster.run_until(secs(2));
    cluster.publish(1, 0);
    cluster.send_pending_messages();
    let delayed_message = cluster
        .in_flight
        .values()
        .find(|(from, to, _)| (*from, *to) == (1, 0));
    let (.., delayed_message) = delayed_message
        .expect("node 1 sends its item to the hub")
        .clone();
    cluster.nodes[1] = StarNode::new(1, 3, 8, WINDOWS, cluster.now);
    for item in 1..5 {
        cluster.publish(1, item);
        cluster.publish(2, item);
        cluster.run_until(secs(2 + item as u64));
    }
    cluster.nodes[0].receive(1, delayed_message, cluster.now);
    cluster.publish(1, 5);
    cluster.publish(2, 5);
    cluster.run_until(secs(20));
    assert!(cluster.has_converged());
    assert!(
        !cluster.run_until(secs(1000)),
        "the cluster is silent afterwards"
    );
}

/// Every node keeps 50 logs of items, one per publisher. In this test, only one log changes. A message that listed all
/// 50 logs would exceed the test's limit of 250 bytes.
#[test]
fn message_lists_only_changed_logs() {
    let mut cluster = Cluster::<i64>::new(50, WINDOWS, 0);
    for node in 0..50 {
        cluster.publish(node, node as i64);
    }
    cluster.run_until(secs(10));
    assert!(cluster.has_converged());
    cluster.publish(7, 50);
    let mut sizes = Vec::new();
    for step in 0..100 {
        cluster.send_pending_messages();
        let messages = cluster.in_flight.values();
        sizes.extend(messages.map(|(_, _, gossip)| serde_json::to_string(gossip).unwrap().len()));
        cluster.run_until(secs(10) + Duration::from_millis(50) * step);
    }
    assert!(cluster.has_converged());
    let max_size = sizes.into_iter().max();
    assert!(
        max_size.is_some_and(|size| size < 250),
        "{max_size:?} bytes"
    );
}

/// With `Windows::swift`, a node collects its items for 8 ms and then sends them directly to all other nodes. A burst
/// of 5,000 items needs several messages, which must all arrive in a single hop.
#[test]
fn large_burst_is_delivered_directly_in_one_hop() {
    let mut cluster = Cluster::new(4, Windows::swift(), 0);
    cluster.run_until(secs(5));
    for item in 0..5000_i64 {
        cluster.publish(1, item);
    }
    cluster.run_until(secs(5) + HOP + Duration::from_millis(10));
    for node in [2, 3] {
        assert_eq!(cluster.received[node].len(), 5000, "n{node}");
    }
}

/// A node sends each message so that it reaches the hub just before a round. A delayed message therefore misses its
/// round. The hub must not hold the late items until the next scheduled round. An item may wait for at most one round
/// interval in total, counting both its wait at the sender and its wait at the hub.
#[test]
fn late_items_wait_at_most_one_round_interval() {
    let mut cluster = Cluster::<i64>::new(3, WINDOWS, 0);
    let mut item = 0;
    let mut publish_until = |cluster: &mut Cluster<i64>, end| {
        while cluster.now - cluster.start < end {
            item += 1;
            cluster.publish(1 + (item % 2) as usize, item);
            let elapsed = cluster.now - cluster.start + Duration::from_millis(7);
            cluster.run_until(elapsed);
        }
    };
    publish_until(&mut cluster, secs(5));
    cluster.extra_delay = Duration::from_millis(30);
    let delay_started_at = cluster.now;
    publish_until(&mut cluster, secs(7));
    let max_latency = cluster.max_latency_since(delay_started_at);
    let bound = WINDOWS.round + 2 * (HOP + cluster.extra_delay) + Duration::from_millis(20);
    assert!(max_latency < bound, "{max_latency:?}");
}

/// A node confirms a message by echoing the message's timestamp. The echo also names the incarnation of the original
/// sender. Node 1 is in incarnation 7, so it must ignore an echo that names incarnation 6.
#[test]
fn echo_for_an_earlier_incarnation_is_ignored() {
    let mut cluster = Cluster::<i64>::new(2, WINDOWS, 0);
    cluster.is_lost = Box::new(|_, _, _, _| true);
    cluster.publish(1, 5);
    cluster.run_until(Duration::from_millis(500));
    let (node, now) = (&mut cluster.nodes[1], cluster.now);
    let echo = |receiver_incarnation, timestamp| Gossip {
        news: Vec::new(),
        head: Some(Header {
            incarnation: 7,
            peer: Some(receiver_incarnation),
            echo: Some((timestamp, 0)),
            ..Header::default()
        }),
    };
    let timestamp = node.links[0].last_sent_timestamp;
    node.receive(0, echo(6, timestamp), now);
    assert!(node.links[0].unconfirmed.is_some());
    node.receive(0, echo(7, timestamp), now);
    assert!(node.links[0].unconfirmed.is_none());
}
