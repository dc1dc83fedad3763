//! Tests the latency and the message count of `Strategy::Hardened`, which divides a shop's products among shards.

use std::fmt;
use std::time::Duration;

use eddy_harness::history::{Kind, Operation};
use eddy_harness::net::{EventKind, Latency};
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, for_seeds, ms, secs};
use eddy_harness::workload;
use glomers::Disks;
use orders::{Options, Ring};

use crate::cluster::{LATENCY, SYNC_TIME, Strategy, cluster, node_factory};

/// The extra latency that the tests allow at the request rate of `load()`. At that rate, even a request that a node
/// serves locally takes 1 to 4 ms.
const LOAD_ALLOWANCE: Duration = ms(4);

fn load() -> Load {
    Load::of(workload::Orders)
        .rate(60.0)
        .concurrency(20)
        .time_limit(secs(12))
}

/// Returns whether all products of an order are in the same shard.
fn is_single_shard(order: &Operation) -> bool {
    let shards = 0..Options::default().shards;
    let ring = Ring::new(shards.map(|shard| format!("shard{shard}")));
    let shard_of = |product: &str| ring.owner(&format!("product/{product}"));
    // An order is a list of line items, and each line item starts with the product's name.
    let lines = order.value.get("lines").and_then(|lines| lines.as_seq());
    let products = lines
        .expect("orders have lines")
        .iter()
        .map(|line| line.as_seq().and_then(|line| line[0].as_str()));
    let mut shards = products.map(|product| shard_of(product.expect("lines have products")));
    let first = shards.next();
    shards.all(|shard| Some(shard) == first)
}

/// The latencies of a run's orders. Each list is sorted from fastest to slowest.
#[derive(Default)]
struct Latencies {
    single_shard: Vec<Duration>,
    cross_shard: Vec<Duration>,
}

impl Latencies {
    fn from_run(run: &Run) -> Self {
        let mut latencies = Self::default();
        for (order, completion) in run.history().pairs().filter(|(op, _)| op.f == "order") {
            let completion = completion.filter(|op| op.kind == Kind::Ok);
            let latency = completion.expect("all orders are answered").time - order.time;
            if is_single_shard(order) {
                latencies.single_shard.push(latency);
            } else {
                latencies.cross_shard.push(latency);
            }
        }
        latencies.single_shard.sort_unstable();
        latencies.cross_shard.sort_unstable();
        latencies
    }

    /// Returns the median latencies of single-shard and cross-shard orders.
    fn medians(&self) -> [Duration; 2] {
        [&self.single_shard, &self.cross_shard].map(|latencies| latencies[latencies.len() / 2])
    }
}

impl fmt::Display for Latencies {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [single_shard_median, cross_shard_median] = self.medians();
        let counts = [&self.single_shard, &self.cross_shard].map(Vec::len);
        let [single_shard_count, cross_shard_count] = counts;
        write!(
            f,
            "{single_shard_count} orders within a shard, median {single_shard_median:?}; "
        )?;
        write!(
            f,
            "{cross_shard_count} across shards, median {cross_shard_median:?}"
        )
    }
}

/// Runs `load` on five nodes, and returns the latencies of the orders. Each disk sync takes `sync_time`.
fn measure_latencies(seed: Seed, sync_time: Duration, load: Load) -> Latencies {
    let nodes = node_factory(
        Strategy::Hardened,
        Options::default(),
        Disks::new(sync_time),
    );
    let run = Simulation::new(seed)
        .nodes(5, nodes)
        .latency(Latency::constant(LATENCY))
        .run(load);
    run.assert_valid();
    Latencies::from_run(&run)
}

/// A single-shard order takes four network hops. The node that receives the order sends it to the shard's leader (1).
/// The leader replicates it to the followers (2), they acknowledge it (3), and the leader replies (4). A cross-shard
/// order takes these four hops twice: first to reserve the items, and then to sell or release them.
#[test]
fn order_latency_is_four_hops_within_a_shard_and_eight_across_shards() {
    for_seeds(2, |seed| {
        let light_load = load().rate(5.0).time_limit(secs(20));
        let latencies = measure_latencies(seed, Duration::ZERO, light_load);
        let [single_shard_median, cross_shard_median] = latencies.medians();
        eprintln!("{latencies}");
        // The hops to and from the client take a fraction of a millisecond.
        assert!(single_shard_median <= 4 * LATENCY + ms(1));
        assert!(cross_shard_median <= 8 * LATENCY + ms(1));
    });
}

/// For every four hops, an order needs two disk syncs: one at the leader and one at a follower. Each sync may have to
/// wait for an earlier sync to finish, so it can take up to twice `SYNC_TIME`. The test therefore allows four times
/// `SYNC_TIME` for every four hops.
///
/// The simulated network delivers one message at a time to each node, so a client request may also wait behind another
/// message. `LOAD_ALLOWANCE` covers that wait.
#[test]
fn load_and_disk_syncs_add_little_latency() {
    for_seeds(2, |seed| {
        let latencies = measure_latencies(seed, SYNC_TIME, load());
        let [single_shard_median, cross_shard_median] = latencies.medians();
        eprintln!("{latencies}");
        assert!(single_shard_median <= 4 * (LATENCY + SYNC_TIME) + LOAD_ALLOWANCE);
        assert!(cross_shard_median <= 8 * (LATENCY + SYNC_TIME) + LOAD_ALLOWANCE);
    });
}

/// Counts the messages that nodes send while the cluster is idle, from 9 s to 14 s into the run. The load ends at 5 s,
/// and the workload's final reads begin at 15 s.
fn idle_message_count(shards: u32) -> usize {
    let options = Options {
        shards,
        ..Options::default()
    };
    let run = cluster(1, Strategy::Hardened, options)
        .record_all_messages()
        .run(load().time_limit(secs(5)));
    run.assert_valid();
    let start_time = run.journal().origin();
    let send_events = run.journal().events().iter().filter(|event| {
        let elapsed = event.time.saturating_sub(start_time);
        event.kind == EventKind::Send && secs(9) < elapsed && elapsed < secs(14)
    });
    send_events.count()
}

#[test]
fn idle_cluster_sends_nothing_regardless_of_shard_count() {
    assert_eq!((idle_message_count(1), idle_message_count(32)), (0, 0));
}
