//! Tests clusters whose membership changes: new nodes join, or existing nodes fail permanently.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use eddy_harness::edn::Value;
use eddy_harness::history::Kind;
use eddy_harness::nemesis::{Fault, Kill, Partition, Pause, Target};
use eddy_harness::net::EventKind;
use eddy_harness::simulation::{Run, for_seeds, ms, secs};
use orders::Options;

use crate::cluster::{Strategy, cluster, cluster_with_size, load};

/// The cluster size in `run_with_kills`. Five nodes hold the shards initially, and two spares join later.
const NODES: usize = 7;

/// The time at which the load ends. Killed nodes restart at this time, because the workload's final reads query every
/// node.
const LOAD_END: Duration = secs(24);

/// The two nodes to kill, as (node index, kill time) pairs. At least one of the eight shards has replicas on both
/// nodes. To keep its quorum, that shard must replace its replica on node 0 before node 1 is killed.
const KILLS: [(usize, Duration); 2] = [(0, secs(3)), (1, secs(12))];

/// Runs a cluster and kills the nodes listed in `KILLS`. An unresponsive node is replaced after `replace_after`. If
/// `replace_after` is `None`, no node is replaced.
fn run_with_kills(seed: eddy_harness::seed::Seed, replace_after: Option<Duration>) -> Run {
    let options = Options {
        spares: 2,
        replace_after,
        // Move idle orders from memory to the on-disk archive early. The snapshots that the spares receive then have to
        // include archived orders.
        idle: secs(1),
        log_bytes_min: 20_000,
        ..Options::default()
    };
    let mut simulation = cluster_with_size(NODES, seed, Strategy::Hardened, options);
    for (node, kill_time) in KILLS {
        let kill = Kill::of(Target::Node(node)).between(kill_time, LOAD_END);
        simulation = simulation.nemesis(kill);
    }
    simulation.run(load().time_limit(LOAD_END).fault_free_tail(secs(0)))
}

/// Statistics about the operations of a run, excluding the final reads.
#[derive(Debug, Default)]
struct OperationStats {
    total: usize,
    succeeded: usize,
    max_latency: Duration,
}

impl OperationStats {
    /// Computes the statistics for the operations invoked at or after `from`. Ignores all operations on the nodes
    /// listed in `kills`.
    fn on_surviving_nodes(run: &Run, kills: &[(usize, Duration)], from: Duration) -> Self {
        let killed_nodes: Vec<Value> = kills
            .iter()
            .map(|(node, _)| Value::from(format!("n{node}")))
            .collect();
        let mut stats = Self::default();
        for (invocation, completion) in run.history().pairs() {
            let is_on_surviving_node = invocation
                .value
                .get("node")
                .is_some_and(|node| !killed_nodes.contains(node));
            let is_in_window = invocation.time >= from;
            if invocation.is_final() || !is_on_surviving_node || !is_in_window {
                continue;
            }
            stats.total += 1;
            if let Some(completion) = completion.filter(|completion| completion.kind == Kind::Ok) {
                stats.succeeded += 1;
                stats.max_latency = stats.max_latency.max(completion.time - invocation.time);
            }
        }
        stats
    }
}

#[test]
fn successively_killed_nodes_are_replaced() {
    for_seeds(2, |seed| {
        let run = run_with_kills(seed, Some(secs(2)));
        run.assert_valid();
        assert_eq!(run.kills(), KILLS.len());
        let stats = OperationStats::on_surviving_nodes(&run, &KILLS, Duration::ZERO);
        eprintln!("{stats:?}");
        assert!(stats.total > 500, "{stats:?}");
        assert!(
            stats.succeeded as f64 >= 0.99 * stats.total as f64,
            "{stats:?}"
        );
        assert!(stats.max_latency < secs(3), "{stats:?}");
    });
}

/// This is the control for the previous test: the same kills, but no node is replaced. The run stays safe, but more
/// than 5% of the operations after the second kill do not succeed.
#[test]
fn second_failure_makes_shards_unavailable_without_replacement() {
    let run = run_with_kills(eddy_harness::seed::Seed(1), None);
    run.assert_safe();
    let stats = OperationStats::on_surviving_nodes(&run, &KILLS, KILLS[1].1 + secs(3));
    eprintln!("{stats:?}");
    assert!(
        (stats.succeeded as f64) < 0.95 * stats.total as f64,
        "{stats:?}"
    );
}

/// A node that a partition has cut off is replaced, just like a dead node. When the node reconnects, it must not
/// disrupt the cluster or give wrong replies.
#[test]
fn replaced_node_replies_correctly_after_reconnecting() {
    for_seeds(2, |seed| {
        let options = Options {
            spares: 1,
            replace_after: Some(secs(1)),
            ..Options::default()
        };
        let run = cluster(seed, Strategy::Hardened, options)
            .nemesis(Partition::one().every(secs(6)))
            .run(load().time_limit(secs(24)));
        run.assert_valid();
        assert!(run.net().dropped > 0, "no message was dropped");
    });
}

/// A node that stands in for an unresponsive replica receives no sales updates meanwhile. When it gives the shard back,
/// it must not fall back to the updates from before it took over. The only product has a replica on n4.
#[test]
fn former_replica_keeps_recent_statistics() {
    for_seeds(2, |seed| {
        let options = Options {
            replace_after: Some(secs(1)),
            ..Options::default()
        };
        let run = cluster(seed, Strategy::Hardened, options)
            .nemesis(Pause::of(Target::Node(4)).between(secs(3), secs(12)))
            .run(
                load()
                    .option("products", 1)
                    .rate(200.0)
                    .time_limit(secs(16)),
            );
        run.assert_valid();
        let mut earlier_replies = BTreeMap::<_, Vec<_>>::new();
        let replies = run.history().iter();
        for reply in replies.filter(|op| op.f == "statistics" && op.kind == Kind::Ok) {
            let field = |name| reply.value.get(name).expect("the reply is complete");
            let orders = field("orders").as_int().expect("orders is a number");
            let key = (field("node").to_string(), field("product").to_string());
            let earlier = earlier_replies.entry(key).or_default();
            for &(time, earlier_orders) in earlier.iter() {
                assert!(
                    orders >= earlier_orders || reply.time < time + secs(2),
                    "{reply:?} follows {earlier_orders} orders at {time:?}"
                );
            }
            earlier.push((reply.time, orders));
        }
        assert!(!earlier_replies.is_empty(), "no statistics were read");
    });
}

/// Returns the number of nodes that hold a replica between `from` and `to`. A node is counted if it sends an
/// `append_entries` request or response during that period.
fn replica_node_count(run: &Run, from: Duration, to: Duration) -> usize {
    let run_start = run.journal().origin();
    let replication_events = run.journal().events().iter().filter(|event| {
        let elapsed = event.time.saturating_sub(run_start);
        let is_sent_in_period = event.kind == EventKind::Send && from <= elapsed && elapsed < to;
        is_sent_in_period && event.message.body.contains("\"append_entries")
    });
    let senders: BTreeSet<usize> = replication_events
        .map(|event| event.message.src.index())
        .collect();
    senders.len()
}

/// The cluster starts with five nodes, and three spares join at intervals of 4 s. A shard must hold an election if its
/// leader's replica moves to another node. The latency limit therefore allows for one election.
#[test]
fn shards_move_to_new_nodes_without_failed_operations() {
    for_seeds(2, |seed| {
        let options = Options {
            spares: 3,
            join_interval: secs(4),
            idle: secs(1),
            log_bytes_min: 20_000,
            ..Options::default()
        };
        let run = cluster_with_size(8, seed, Strategy::Hardened, options)
            .record_all_messages()
            .run(load().time_limit(secs(18)));
        run.assert_valid();
        let stats = OperationStats::on_surviving_nodes(&run, &[], Duration::ZERO);
        eprintln!("{stats:?}");
        assert_eq!(stats.succeeded, stats.total);
        assert!(stats.max_latency < ms(1500), "{stats:?}");
        assert_eq!(replica_node_count(&run, secs(0), secs(4)), 5);
        assert_eq!(replica_node_count(&run, secs(15), secs(18)), 8);
    });
}

/// The cluster stores a list of the nodes that have joined. That list must survive when nodes are killed. If it does,
/// all eight nodes hold replicas at the end of the run.
#[test]
fn nodes_join_while_others_are_killed() {
    for_seeds(2, |seed| {
        let options = Options {
            spares: 3,
            // A spare's delay starts over when it restarts, and the last one must fit into the fault-free tail.
            join_interval: secs(1),
            ..Options::default()
        };
        let run = cluster_with_size(8, seed, Strategy::Hardened, options)
            .record_all_messages()
            .nemesis(Kill::one().every(secs(2)))
            .run(load().time_limit(secs(20)).fault_free_tail(secs(5)));
        run.assert_valid();
        assert!(run.kills() > 0, "no node was killed");
        assert_eq!(replica_node_count(&run, secs(16), secs(20)), 8);
    });
}
