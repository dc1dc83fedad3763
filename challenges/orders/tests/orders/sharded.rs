//! Tests the sharded strategy under each kind of fault. No product may be oversold, no order may be lost, and no order
//! may be both accepted and rejected.

use std::time::Duration;

use eddy_harness::edn::Value;
use eddy_harness::history::{Kind, Operation};
use eddy_harness::nemesis::{Duplication, Fault, Kill, Loss, Partition, Pause, Target};
use eddy_harness::simulation::{Run, for_seeds, ms, secs};
use orders::Options;

use crate::cluster::{Strategy, cluster, cluster_with_size, load};

fn run_with_faults(seed: eddy_harness::seed::Seed, faults: impl Fault + 'static) -> Run {
    let run = cluster(seed, Strategy::Hardened, Options::default())
        .nemesis(faults.every(secs(2)))
        .run(load());
    run.assert_valid();
    run
}

#[test]
fn fault_free_cluster_serves_nearly_all_requests() {
    for_seeds(2, |seed| {
        let run = cluster(seed, Strategy::Hardened, Options::default()).run(load());
        run.assert_valid();
        assert!(run.ok_fraction() > 0.995, "{}", run.ok_fraction());
    });
}

#[test]
fn stock_and_orders_survive_partitions() {
    for_seeds(2, |seed| {
        let run = run_with_faults(seed, Partition::any());
        assert!(run.net().dropped > 0, "no message was dropped");
    });
}

#[test]
fn stock_and_orders_survive_kills() {
    for_seeds(2, |seed| {
        let run = run_with_faults(seed, Kill::one());
        assert!(run.kills() > 0, "no node was killed");
    });
}

#[test]
fn stock_and_orders_survive_pauses() {
    for_seeds(2, |seed| {
        let run = run_with_faults(seed, Pause::one());
        assert!(run.pauses() > 0, "no node was paused");
    });
}

#[test]
fn stock_and_orders_survive_lost_and_duplicated_messages() {
    for_seeds(2, |seed| {
        let run = cluster(seed, Strategy::Hardened, Options::default())
            .nemesis(Loss::of(0.2).every(secs(2)))
            .nemesis(Duplication::of(0.5).every(secs(2)))
            .run(load());
        run.assert_valid();
        assert!(run.net().lost > 0 && run.net().duplicated > 0);
    });
}

/// An idle shard *sleeps*: it pauses its heartbeats and timers. Under this light load, most of the 32 shards sleep most
/// of the time, so a kill can hit the leader of a sleeping shard.
#[test]
fn sleeping_shards_survive_kills() {
    for_seeds(2, |seed| {
        let options = Options {
            shards: 32,
            ..Options::default()
        };
        let run = cluster(seed, Strategy::Hardened, options)
            .nemesis(Kill::one().every(secs(3)))
            .run(load().rate(5.0).time_limit(secs(30)));
        run.assert_valid();
        assert!(run.kills() > 0, "no node was killed");
    });
}

/// The test kills a node that leads several sleeping shards. As soon as one request detects the failure, all of these
/// shards elect new leaders. Later requests therefore do not have to wait for an election.
#[test]
fn sleeping_shards_fail_over_together() {
    for_seeds(2, |seed| {
        let options = Options {
            shards: 32,
            ..Options::default()
        };
        let run = cluster_with_size(3, seed, Strategy::Hardened, options)
            .nemesis(Kill::of(Target::Node(2)).between(secs(5), secs(26)))
            .run(load().rate(3.0).time_limit(secs(30)));
        run.assert_valid();
        let is_for_live_node = |op: &Operation| op.value.get("node") != Some(&Value::from("n2"));
        let latencies: Vec<Duration> = run
            .history()
            .pairs()
            .filter(|(op, _)| op.is_client() && is_for_live_node(op))
            .filter(|(op, _)| (secs(15)..secs(25)).contains(&op.time))
            .map(|(op, completion)| completion.expect("the operation ends").time - op.time)
            .collect();
        let longest = latencies.iter().max().expect("operations ran");
        assert!(*longest < ms(500), "{latencies:?}");
    });
}

/// When a node is killed, new leaders take over its shards. Requests to the live nodes wait for the failover and then
/// succeed.
#[test]
fn single_node_failure_delays_orders_by_under_three_seconds() {
    for_seeds(2, |seed| {
        let killed_node = seed.0 as usize % 5;
        let run = cluster(seed, Strategy::Hardened, Options::default())
            .nemesis(Kill::of(Target::Node(killed_node)).between(secs(3), ms(8900)))
            .run(load());
        run.assert_valid();
        let killed_node_id = Value::from(format!("n{killed_node}"));
        let live_node_ops = run
            .history()
            .pairs()
            .filter(|(op, _)| op.value.get("node") != Some(&killed_node_id));
        let mut total = 0;
        let mut succeeded = 0;
        let mut max_latency = ms(0);
        for (invocation, completion) in live_node_ops.filter(|(op, _)| !op.is_final()) {
            total += 1;
            if let Some(completion) = completion.filter(|completion| completion.kind == Kind::Ok) {
                succeeded += 1;
                max_latency = max_latency.max(completion.time - invocation.time);
            }
        }
        assert!(
            succeeded as f64 >= 0.99 * total as f64,
            "{succeeded} of {total} are ok"
        );
        assert!(max_latency < secs(3), "{max_latency:?}");
    });
}
