//! Integration tests. They cover the official Kafka challenges ([`official`]), behavior under faults ([`faults`],
//! [`swarm`]), the lesson's step-by-step solutions ([`steps`]), and the command line ([`options`]).
//!
//! The tests run whole clusters in simulation. They cover the official options and their goals, each fault alone and
//! all faults together, and the cases that the guarantees exclude. The faults are partitions, kills, pauses, message
//! loss, duplication and reordering. `crashes.rs` takes the disks of every minority at the moment of an
//! acknowledgement, and `restart_with_disk.rs` restarts all nodes. `EDDY_SEEDS=300` runs more seeds.

mod adversary;
mod claims;
mod crashes;
mod durability;
mod durable_step;
mod every_order;
mod failover;
mod failover_rules;
mod faults;
mod official;
mod options;
mod recovery;
mod restart;
mod restart_with_disk;
mod simple;
mod steps;
mod swarm;
mod wrong_directory;

use std::time::Duration;

use eddy_harness::check::log::LogAnalysis;
use eddy_harness::history::{Kind, Operation, Process};
use eddy_harness::seed::Seed;
use eddy_harness::simulation::{Load, Run, Simulation, ms, secs};
use eddy_harness::workload;
use glomers::{Context, Disks};
use kafka::{Settings, Strategy};
use test_support::durability::without_disk;

/// Returns a cluster with default settings, whose nodes lose their disks in every crash.
fn cluster(seed: Seed, node_count: usize) -> Simulation {
    cluster_with(Settings::default(), seed, node_count)
}

fn cluster_with(settings: Settings, seed: Seed, node_count: usize) -> Simulation {
    Simulation::new(seed).nodes(node_count, move |cx: &Context| {
        Strategy::Hardened.node(without_disk(cx), settings)
    })
}

/// Returns a cluster whose nodes keep their disks.
fn cluster_with_disks(settings: Settings, seed: Seed, node_count: usize) -> Simulation {
    let make_node = move |cx: &Context| Strategy::Hardened.node(cx, settings);
    Simulation::new(seed).nodes(node_count, Disks::new(ms(1)).give_to(make_node))
}

/// Returns settings with a replication factor of 1, so the leader acknowledges a message without waiting for a
/// follower.
fn one_replica() -> Settings {
    Settings {
        replicas: Some(1),
        ..Settings::default()
    }
}

/// Returns the challenge's workload at the given rate, with two clients per node.
fn load(node_count: usize, rate: f64) -> Load {
    Load::of(workload::Kafka)
        .rate(rate)
        .concurrency(2 * node_count)
        .time_limit(secs(20))
}

fn analysis(run: &Run) -> &LogAnalysis {
    let analysis = run.results().workload_as();
    analysis.expect("the workload is kafka")
}

/// Returns the invocation and completion of every client request. Skips the workload's `crash` operations, which only
/// simulate a client crash and are not requests.
fn requests(run: &Run) -> impl Iterator<Item = (&Operation, &Operation)> {
    run.history()
        .pairs()
        .filter(|(invocation, _)| invocation.is_client() && invocation.f != "crash")
        .filter_map(|(invocation, completion)| Some((invocation, completion?)))
}

/// The outcome counts for one kind of operation.
#[derive(Debug, Default)]
struct Outcomes {
    ok: usize,
    /// The number of operations that failed with a definite error, and so had no effect.
    refused: usize,
    unknown: usize,
}

impl Outcomes {
    fn of(operation_name: &str, run: &Run) -> Self {
        let mut outcomes = Self::default();
        for (_, completion) in
            requests(run).filter(|(invocation, _)| invocation.f == operation_name)
        {
            match completion.kind {
                Kind::Ok => outcomes.ok += 1,
                Kind::Fail => outcomes.refused += 1,
                Kind::Info => outcomes.unknown += 1,
                Kind::Invoke => unreachable!("an invocation completes nothing"),
            }
        }
        outcomes
    }
}

/// Returns the index of the node that an operation was sent to.
fn node_of(operation: &Operation, node_count: usize) -> usize {
    match operation.process {
        Process::Client(process) => process as usize % node_count,
        Process::Nemesis => unreachable!("the nemesis is not a client"),
    }
}

/// Asserts that all requests to `target_nodes` succeeded. Checks only requests that began in the time range `from..to`.
fn assert_all_ok(
    run: &Run,
    node_count: usize,
    target_nodes: &[usize],
    from: Duration,
    to: Duration,
) {
    let window = from..to;
    let mut count = 0;
    for (invocation, completion) in requests(run) {
        if window.contains(&invocation.time)
            && target_nodes.contains(&node_of(invocation, node_count))
        {
            assert_eq!(completion.kind, Kind::Ok, "{completion:?}");
            count += 1;
        }
    }
    assert!(count > 50, "only {count} operations began in {window:?}");
}

/// Asserts that every refused `send` completed within a second. A request is refused if it fails with a definite error.
fn assert_refusals_take_under_a_second(run: &Run) {
    for (invocation, completion) in requests(run) {
        if completion.kind == Kind::Fail && completion.f == "send" {
            let latency = completion.time - invocation.time;
            assert!(
                latency < secs(1),
                "refused after {latency:?}: {completion:?}"
            );
        }
    }
}
