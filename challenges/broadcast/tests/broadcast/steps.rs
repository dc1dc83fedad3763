//! Tests the strengths and weaknesses of each broadcast strategy. The broadcast lesson (this crate's
//! README) introduces the strategies one at a time, so they are also called *steps*. The names 3c, 3d and 3e refer to
//! parts of Fly.io's broadcast challenge.

use broadcast::{Pace, Strategy};
use eddy_harness::check::set_full::SetAnalysis;
use eddy_harness::nemesis::{Fault, Partition};
use eddy_harness::net::Latency;
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, for_seeds, ms, secs};
use eddy_harness::workload;
use glomers::Context;

use crate::common::load;
use crate::traffic::Traffic;

pub(crate) fn cluster(seed: Seed, node_count: usize, strategy: Strategy) -> Simulation {
    Simulation::new(seed)
        .nodes(node_count, move |cx: &Context| {
            strategy.node(cx, Pace::BALANCED)
        })
        .latency(Latency::constant(ms(100)))
}

/// Runs a strategy under the load and partitions of challenge 3c.
fn run_with_partitions(seed: Seed, strategy: Strategy) -> Run {
    let load = Load::of(workload::Broadcast)
        .rate(10.0)
        .time_limit(secs(20));
    let run = cluster(seed, 5, strategy)
        .nemesis(Partition::halves().every(secs(5)))
        .run(load);
    assert!(run.net().dropped > 0, "the partition never cut anything");
    run
}

pub(crate) fn lost_count(run: &Run) -> usize {
    let set_analysis = run.results().workload_as::<SetAnalysis>();
    set_analysis.expect("broadcast is a set").lost.len()
}

#[test]
fn flood_loses_values_in_a_partition() {
    for_seeds(3, |seed| {
        assert!(lost_count(&run_with_partitions(seed, Strategy::Flood)) > 0);
    });
}

#[test]
fn steps_after_flood_survive_a_partition() {
    let steps = [
        Strategy::Retry,
        Strategy::Gossip,
        Strategy::Star,
        Strategy::Tree,
        Strategy::Batches,
        Strategy::Durable,
        Strategy::Timed,
        Strategy::Clusters,
        Strategy::Failover,
        Strategy::Hardened,
    ];
    for_seeds(3, |seed| {
        for step in steps {
            run_with_partitions(seed, step).assert_valid();
        }
    });
}

/// Runs a shortened version of challenge 3d.
fn run_without_faults(strategy: Strategy) -> Run {
    let run = cluster(Seed(1), 25, strategy).run(load().time_limit(secs(5)));
    run.assert_valid();
    run
}

#[test]
fn retry_sends_twice_as_many_messages_as_flood() {
    let [flood, retry] =
        [Strategy::Flood, Strategy::Retry].map(|step| run_without_faults(step).messages_per_op());
    assert_eq!(retry, 2.0 * flood);
}

/// Challenge 3e requires a median latency below 1 s and a maximum below 2 s. Challenge 3d requires a maximum below
/// 600 ms. `stable_latency` takes a quantile: 0.5 is the median, and 1.0 is the maximum.
#[test]
fn gossip_meets_the_latency_limits_of_3e_but_not_of_3d() {
    let run = run_without_faults(Strategy::Gossip);
    assert!(run.stable_latency(0.5) < secs(1));
    assert!((ms(600)..secs(2)).contains(&run.stable_latency(1.0)));
}

#[test]
fn optimized_steps_use_few_messages_and_deliver_within_600_ms() {
    let steps = [(Strategy::Star, 25.0), (Strategy::Batches, 3.6)];
    for (step, max_messages_per_op) in steps {
        let run = run_without_faults(step);
        assert!(run.messages_per_op() < max_messages_per_op, "{step:?}");
        assert!(run.stable_latency(1.0) < ms(600), "{step:?}");
    }
}

#[test]
fn timed_batches_save_messages_and_take_at_most_two_rounds_and_two_hops() {
    for_seeds(2, |seed| {
        let run = |step| cluster(seed, 25, step).run(load().time_limit(secs(5)));
        let timed = run(Strategy::Timed);
        timed.assert_valid();
        assert!(timed.messages_per_op() < run(Strategy::Batches).messages_per_op());
        assert!(timed.stable_latency(1.0) <= ms(970));
    });
}

/// The lesson states these factors.
#[test]
fn clusters_halve_the_load_of_the_busiest_node_and_add_latency() {
    for_seeds(1, |seed| {
        let [simple, clusters] = [Strategy::Simple, Strategy::Clusters].map(|step| {
            cluster(seed, 49, step)
                .record_all_messages()
                .run(load().time_limit(secs(5)))
        });
        clusters.assert_valid();
        let busiest = |run| Traffic::measure(run).peak_messages_per_second;
        assert!(2 * busiest(&clusters) < busiest(&simple));
        assert!(clusters.messages_per_op() > simple.messages_per_op());
        assert!((ms(600)..=secs(1)).contains(&clusters.stable_latency(1.0)));
    });
}
